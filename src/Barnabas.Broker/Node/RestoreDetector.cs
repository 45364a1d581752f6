using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Disks;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// Detects that a broker starts from an old copy of its directories: the cluster has a later registration that this copy never made. The
/// controller would otherwise elect the copy where it was the last leader, and the other replicas would truncate acknowledged records.
/// Fetching the metadata and registering both destroy the evidence, so the file <c>pending-start</c> keeps it until the start is complete.
/// Owned by the node's startup, one step at a time.
/// </summary>
internal sealed class RestoreDetector
{
    // Bounds the file of a node that restarts in a loop.
    private const int IncarnationsMax = 1000;

    private readonly IDisk _disk;
    private readonly string _directory, _path;
    private readonly int _nodeId;
    private readonly List<Uuid> _incarnations = [];

    // The broker's last registration that the directories knew before the pending starts; -1 if they knew none.
    private readonly long _knownEpoch;
    private readonly IReadOnlyList<LogDirectory> _logs;

    // The topics as the directories last knew them. Empty if the metadata on disk is newer than the partitions.
    private TopicsImage _knownTopics = TopicsImage.Empty;

    /// <summary>Records this start before the node contacts a controller. Blocks.</summary>
    /// <param name="disk">Holds the file.</param>
    /// <param name="directory">The directory of the metadata log.</param>
    /// <param name="nodeId">This broker.</param>
    /// <param name="incarnation">The id of this start.</param>
    /// <param name="loaded">The metadata that the node had on disk.</param>
    /// <param name="logs">The broker's log directories.</param>
    /// <exception cref="IOException">The disk failed.</exception>
    public RestoreDetector(IDisk disk, string directory, int nodeId, Uuid incarnation, MetadataImage loaded, IReadOnlyList<LogDirectory> logs)
    {
        (_disk, _directory, _path, _nodeId, _logs) = (disk, directory, Path.Join(directory, "pending-start"), nodeId, logs);
        var lines = disk.FileExists(_path) ? Encoding.UTF8.GetString(SmallFile.Read(disk, _path)).Split('\n') : [];
        if (lines is ["0", var epoch, var restored, .. var ids] && long.TryParse(epoch, CultureInfo.InvariantCulture, out _knownEpoch))
        {
            IsRestored = restored == bool.TrueString;
            _incarnations.AddRange(ids.TakeLast(IncarnationsMax).Select(text => Uuid.TryParse(text, out var id) ? id : Uuid.Zero));
        }
        else
        {
            // A log directory can also be restored without the metadata. It then has the shutdown marker of an earlier registration.
            var own = loaded.Brokers.Find(nodeId);
            _knownEpoch = own?.Epoch ?? -1;
            IsRestored = logs.Any(log => log.PreviousBrokerEpoch >= 0 && log.PreviousBrokerEpoch < _knownEpoch && own!.Directories.Contains(log.Id));
            _knownTopics = IsRestored ? TopicsImage.Empty : loaded.Topics;
        }

        _incarnations.Add(incarnation);
        Store();
    }

    /// <summary>True if the directories are an old copy.</summary>
    public bool IsRestored { get; private set; }

    /// <summary>Compares with the cluster's metadata, before this start registers. Blocks.</summary>
    public void Detect(MetadataImage current)
    {
        if (!IsRestored && _knownEpoch >= 0 && current.Brokers.Find(_nodeId) is { } last && last.Epoch > _knownEpoch
            && !_incarnations.Contains(last.IncarnationId) && !_logs.All(log => log.PreviousBrokerEpoch == last.Epoch))
        {
            IsRestored = true;
            Store();
        }
    }

    /// <summary>The replicas that the controller could still elect although other brokers may have newer records. Any thread.</summary>
    public List<ReplicaAssignment> FindElectable(MetadataImage image) => !IsRestored || !image.Features.MetadataVersion.HasDirectories ? [] :
    [
        .. from topic in image.Topics.All
           from entry in topic.Partitions.Index()
           let partition = entry.Item
           where partition.Replicas.Length > 1 && partition.Replicas.Contains(_nodeId) && !partition.CanBeReplicatedTo(_nodeId)
               && partition.DirectoryOf(_nodeId) != DirectoryIds.Outdated && !IsUnchanged(topic.Id, entry.Index, partition)
           select new ReplicaAssignment(topic.Id, entry.Index, DirectoryIds.Outdated),
    ];

    /// <summary>Removes the file, once the local log has this start's registration and the controller knows of old replicas. Blocks.</summary>
    public void Complete()
    {
        _knownTopics = TopicsImage.Empty;
        _disk.Delete(_path);
        _disk.SyncDirectory(_directory);
    }

    // A disk that was only unmounted also misses a registration. Its replica is still the newest if no broker has been elected since.
    private bool IsUnchanged(Uuid topicId, int index, PartitionImage partition) =>
        partition.Leader == PartitionImage.NoLeader && _knownTopics.Find(topicId)?.Find(index) is { } known
        && partition.LeaderEpoch <= known.LeaderEpoch + (known.Leader == PartitionImage.NoLeader ? 0 : 1);

    private void Store() => SmallFile.Replace(_disk, _path, Encoding.UTF8.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"0\n{_knownEpoch}\n{IsRestored}\n{string.Join('\n', _incarnations)}")));
}
