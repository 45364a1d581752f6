using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.Shares.Sessions;

namespace Barnabas.Cluster.Shares;

/// <summary>
/// A share group's sessions and share partitions on this broker. The partitions are unloaded after the last session, so that the next
/// session reads the state again, which an administrator may have reset. Owned by its shard's loop.
/// </summary>
internal sealed class LocalShareGroup(ShareShard shard, string id)
{
    private const short DeadLetterLevel = 2;

    // The size of a stored range, an upper bound for the rest of a state batch, and the smallest segment of the state topic.
    private const int RangeBytes = 20,
        StateOverheadBytes = 256,
        MaxStateBytes = 1 << 20;

    private readonly Dictionary<string, ShareSession> _sessions = new(StringComparer.Ordinal);
    private readonly Dictionary<(Uuid TopicId, int Partition), SharePartition> _partitions = [];
    private MetadataImage? _image;
    private ShareGroupSettings _settings = null!;
    private int _maxInFlight;
    private bool _needsRecheck;

    public string Id => id;

    public ShareShard Shard => shard;

    public ShareGroupWaiters Waiters => field ??= new ShareGroupWaiters(this);

    public IReadOnlyCollection<ShareSession> Sessions => _sessions.Values;

    public IReadOnlyCollection<SharePartition> Partitions => _partitions.Values;

    /// <summary>The current settings. They name no dead-letter topic while <c>share.version</c> is too low for one.</summary>
    public ShareGroupSettings Settings
    {
        get
        {
            Refresh();
            return _settings;
        }
    }

    /// <summary>
    /// The number of offsets from the start offset beyond which not even the rest of a batch is acquired. Each offset may get its own
    /// state, and a snapshot of all states must fit in one record.
    /// </summary>
    public int MaxInFlight
    {
        get
        {
            Refresh();
            return _maxInFlight;
        }
    }

    /// <summary>Returns whether the broker's session with the controller is valid. If not, its return causes a recheck.</summary>
    public bool VerifyBrokerSession()
    {
        var isValid = shard.Dependencies.HasValidSession();
        _needsRecheck |= !isValid;
        return isValid;
    }

    /// <summary>Returns true once after new settings or the return of the broker's session, which may give any partition records.</summary>
    public bool TakeRecheck()
    {
        Refresh();
        if (!_needsRecheck || !VerifyBrokerSession())
        {
            return false;
        }

        _needsRecheck = false;
        return true;
    }

    public ShareSession? FindSession(string memberId) => _sessions.GetValueOrDefault(memberId);

    /// <summary>Adds a session, for which the caller has taken a slot.</summary>
    public ShareSession AddSession(string memberId)
    {
        var session = _sessions[memberId] = new ShareSession(this, memberId);
        foreach (var partition in _sessions.Count == 1 ? _partitions.Values.ToArray() : [])
        {
            partition.Revalidate();
        }

        return session;
    }

    /// <summary>Ends a session and releases its records.</summary>
    public void Close(ShareSession session)
    {
        session.Clear();
        _sessions.Remove(session.MemberId);
        shard.Dependencies.SessionSlots.Return();
        foreach (var partition in _partitions.Values.ToArray())
        {
            partition.Release(session);
        }

        RemoveIfEmpty();
    }

    /// <summary>Returns a share partition if it exists and this broker has led its partition since it was loaded.</summary>
    public SharePartition? FindPartition(Uuid topicId, int partition) =>
        _partitions.GetValueOrDefault((topicId, partition)) is { } found && found.VerifyLeadership() ? found : null;

    /// <summary>Starts loading a share partition.</summary>
    public SharePartition AddPartition(Replica replica)
    {
        var partition = new SharePartition(this, replica);
        _partitions.Add((replica.TopicId, replica.Partition.Partition), partition);
        partition.Load();
        return partition;
    }

    public void OnClosed(SharePartition partition)
    {
        _partitions.Remove((partition.Key.TopicId, partition.Key.Partition));
        RemoveIfEmpty();
    }

    private void Refresh()
    {
        var image = shard.Dependencies.Image();
        if (ReferenceEquals(image, _image))
        {
            return;
        }

        var before = (_settings, _maxInFlight);
        _image = image;
        _settings = ShareGroupSettings.From(image, shard.Dependencies.Config, id);
        if (image.Features.GetLevel(SupportedFeatures.ShareVersion) < DeadLetterLevel)
        {
            _settings = _settings with { DeadLetterTopic = null };
        }

        var stateBytes = Math.Min(MaxStateBytes, shard.Dependencies.GetMaxStateBytes(image));
        _maxInFlight = Math.Max(1, (stateBytes - StateOverheadBytes - Encoding.UTF8.GetByteCount(id)) / RangeBytes);
        _needsRecheck |= before != (_settings, _maxInFlight);
    }

    private void RemoveIfEmpty()
    {
        if (_sessions.Count == 0 && _partitions.Count == 0)
        {
            shard.Remove(this);
        }
    }
}
