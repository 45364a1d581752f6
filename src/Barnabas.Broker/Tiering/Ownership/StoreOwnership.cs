using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Tiering.Ownership;

/// <summary>
/// Decides which of the clusters with one ID owns a store: the one whose lineage contains every stored token. Thread-safe; blocks, and
/// throws <see cref="TieredStorageException"/>.
/// </summary>
internal sealed class StoreOwnership(BrokerContext broker, BrokerTieringDependencies dependencies, TokenFolder tokens, BackupFolder backups)
{
    private readonly Lock _writing = new();
    private OwnerToken? _written;
    private volatile Position? _start;
    private volatile bool _continuesBackups;

    // This is odd while another cluster owns the store.
    private int _version;

    /// <summary>Changes when this cluster loses or regains the store. The other owner may have replaced any backup.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>Returns whether this cluster may change the store. If so, the store has a token of the current timeline.</summary>
    public bool IsOwner()
    {
        if (!Check(out var stored, out var own))
        {
            return false;
        }

        if (own.TimelineId == OwnerToken.NoTimeline || stored.Exists(name => name.TimelineId == own.TimelineId))
        {
            return true;
        }

        // Two clusters that write their tokens concurrently cannot both miss the other's.
        Write(own);
        return Check(out _, out _);
    }

    /// <summary>Stores the current position, which outdates all earlier copies of the cluster, and deletes the replaced tokens.</summary>
    public void Advance()
    {
        if (
            broker.Metadata.Image is { Lineage.Current: not null } image
            && OwnerToken.FromImage(image) != _written
            && Check(out var stored, out var own)
        )
        {
            Write(own);
            stored.FindAll(name => name.TimelineId != own.TimelineId).ForEach(tokens.Delete);
        }
    }

    /// <summary>Returns the error of a cluster that is not the owner.</summary>
    public TieredStorageException Describe() =>
        new(
            $"this cluster does not own {dependencies.Store.Location}, and changes nothing there: another cluster with the same "
                + "ID has used it. After a loss of all disks, stop this cluster and run 'barnabas tier restore'. "
                + "To make this cluster the owner instead, run "
                + $"'barnabas tier transfer FILE --to {OwnerToken.FromImage(broker.Metadata.Image).Format(dependencies.ClusterId)}'"
        );

    /// <summary>
    /// Returns the metadata, or throws if it lacks this process's registration. Until then, the image of a copy still ends in the
    /// original's timeline, and that of an emptied broker can lack topics.
    /// </summary>
    public MetadataImage GetRegisteredImage() =>
        broker.Metadata.Image is var image && image.Brokers.Find(broker.Config.NodeId)?.Epoch == dependencies.BrokerEpoch()
            ? image
            : throw new TieredStorageException("the broker cannot verify the owner of the store until it has registered");

    private bool Check(out List<TokenName> stored, out OwnerToken own)
    {
        // The image is read last, because another broker may just have stored a new timeline.
        stored = tokens.List();
        var image = GetRegisteredImage();
        own = OwnerToken.FromImage(image);
        _start ??= new(image.EndOffset, image.TimestampMs);
        if (stored.TrueForAll(name => Contains(image.Lineage, name)) && ContinuesBackups(image.Lineage, stored))
        {
            var denied = Version | 1;
            Interlocked.CompareExchange(ref _version, denied + 1, denied);
            return true;
        }

        Interlocked.Or(ref _version, 1);
        return dependencies.HasValidSession()
            ? false
            : throw new TieredStorageException("the broker cannot verify the owner of the store without a controller session");
    }

    private bool Contains(ClusterLineage lineage, TokenName name) =>
        lineage.FindEnd(name.TimelineId) is >= 0 and var end && (end == long.MaxValue || (tokens.FindOffset(name) ?? 0) <= end);

    // Version 0.2.0 writes no tokens, so only its backups show how far it has come. One confirmation is enough for a process.
    private bool ContinuesBackups(ClusterLineage lineage, List<TokenName> stored) =>
        _continuesBackups =
            _continuesBackups
            || stored.Exists(name => name.TimelineId == lineage.Current?.Id)
            || backups.FindLatest() is not { } latest
            || (latest.HasToken && stored is not [])
            || (
                HasMetadata(lineage, latest)
                && (lineage.Current is null || HasRecords(broker.Metadata.Image, backups.Find(broker.Config.NodeId)))
            );

    // Within one metadata log, a higher offset never has an earlier time.
    private bool HasMetadata(ClusterLineage lineage, ClusterBackup backup) =>
        !lineage
            .Timelines.Select(timeline => new Position(timeline.StartOffset, timeline.CreatedMs))
            .Append(_start!)
            .Any(own => backup.MetadataOffset > own.Offset && backup.MetadataMs < own.TimeMs);

    private bool HasRecords(MetadataImage image, ClusterBackup? own) =>
        own is not { RestoredFrom: null }
        || own.Logs.Join(own.Topics, log => log.TopicId, topic => topic.Id, (log, topic) => HasRecords(image, log, topic.LeaderEpoch))
            .All(isPresent => isPresent);

    private bool HasRecords(MetadataImage image, LogBackup log, int leaderEpoch)
    {
        if (broker.Replicas.Table.Find(log.TopicId, log.Partition) is { } replica)
        {
            // The records of later epochs do not count, because a copy may have written them. Lost files say nothing about the cluster.
            var view = replica.View;
            var end = view.Epochs.Entries.ToArray().Where(entry => entry.Epoch > leaderEpoch).Min(entry => (long?)entry.StartOffset);
            return !replica.HasKeptFiles || (end ?? view.LogEndOffset) >= log.EndOffset;
        }

        var id = broker.Config.NodeId;
        if (
            image.Topics.Find(log.TopicId)?.Find(log.Partition) is { } partition
            && partition.Replicas.Contains(id)
            && image.Brokers.Find(id)?.IsDirectoryOnline(partition.GetDirectory(id)) != false
        )
        {
            throw new TieredStorageException("the broker cannot verify the owner of the store until it has opened its logs");
        }

        return true;
    }

    private void Write(OwnerToken token)
    {
        lock (_writing)
        {
            tokens.Write(new(token.TimelineId, $"{broker.Config.NodeId}"), token.Offset);
            _written = token;
        }
    }

    private sealed record Position(long Offset, long TimeMs);
}
