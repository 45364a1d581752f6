using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>
/// Detects that a broker starts from an old copy of its directories: the cluster has a later registration of this broker than the
/// directories know. Without this check, the controller could elect an outdated replica of a partition that this broker led last, and the
/// other replicas would truncate acknowledged records. Fetching the metadata and registering both overwrite what the comparison needs, so
/// the file <c>pending-start</c> preserves it until the startup is complete. Owned by the node's startup, one step at a time.
/// </summary>
internal sealed class RestoreDetector
{
    // Limits the size of the pending-start file if the node restarts in a loop.
    private const int MaxIncarnations = 1000;

    // This file is written to every directory of a broker that has more than one. It holds the broker epoch of the last startup that used
    // the directory.
    private const string EpochFileName = "broker-epoch";

    private readonly IDisk _disk;
    private readonly string _directory,
        _path;
    private readonly int _nodeId;
    private readonly List<Uuid> _incarnations = [];

    // The epoch of the broker's latest registration in the local metadata, from before any incomplete startup; -1 if there was none.
    private readonly long _knownEpoch;
    private readonly NodeDirectories _directories;

    // The topics in the metadata that was loaded from disk. Empty if that metadata may be newer than the partitions.
    private TopicsImage _knownTopics = TopicsImage.Empty;

    /// <summary>Records this startup before the node contacts a controller. Blocks.</summary>
    /// <param name="disk">The file system.</param>
    /// <param name="directories">The broker's directories.</param>
    /// <param name="nodeId">This broker's ID.</param>
    /// <param name="incarnation">The incarnation ID of this startup.</param>
    /// <param name="loaded">The metadata that the node had on disk.</param>
    /// <exception cref="IOException">The disk failed.</exception>
    public RestoreDetector(IDisk disk, NodeDirectories directories, int nodeId, Uuid incarnation, MetadataImage loaded)
    {
        _disk = disk;
        _directories = directories;
        _nodeId = nodeId;
        _directory = Path.Join(directories.Metadata.Path, MetadataLog.DirectoryName);
        _path = Path.Join(_directory, "pending-start");
        var lines = disk.FileExists(_path) ? Encoding.UTF8.GetString(SmallFile.Read(disk, _path)).Split('\n') : [];
        if (lines is ["0", var epoch, var restored, .. var ids] && long.TryParse(epoch, CultureInfo.InvariantCulture, out _knownEpoch))
        {
            IsRestored = restored == bool.TrueString;
            _incarnations.AddRange(ids.TakeLast(MaxIncarnations).Select(text => Uuid.TryParse(text, out var id) ? id : Uuid.Zero));
        }
        else
        {
            // A log directory can also be restored without the metadata directory. Its clean shutdown marker, which Kafka also writes, is
            // compared with the registration's epoch. Without a marker, its broker-epoch file is compared with that of the metadata
            // directory.
            var registration = loaded.Brokers.Find(nodeId);
            var lastStart = ReadEpoch(directories.Metadata);
            _knownEpoch = registration?.Epoch ?? -1;
            IsRestored =
                registration is not null
                && directories.Logs.Any(log =>
                    registration.Directories.Contains(log.Id)
                    && (log.PreviousBrokerEpoch >= 0 ? log.PreviousBrokerEpoch < registration.Epoch : ReadEpoch(log) < lastStart)
                );
            _knownTopics = IsRestored ? TopicsImage.Empty : loaded.Topics;
        }

        HasOldMetadata =
            _knownEpoch >= 0 && directories.Logs.Any(log => Math.Max(log.PreviousBrokerEpoch, ReadEpoch(log) ?? -1) > _knownEpoch);
        _incarnations.Add(incarnation);
        Store();
    }

    /// <summary>Whether the directories are an old copy.</summary>
    public bool IsRestored { get; private set; }

    /// <summary>Whether the metadata directory is an old copy, and a log directory is not.</summary>
    public bool HasOldMetadata { get; }

    /// <summary>
    /// Sets <see cref="IsRestored"/> if the cluster's metadata has a registration of this broker that the directories do not know. Call it
    /// before this startup registers. Blocks.
    /// </summary>
    public void Detect(MetadataImage current)
    {
        if (
            !IsRestored
            && _knownEpoch >= 0
            && current.Brokers.Find(_nodeId) is { } last
            && last.Epoch > _knownEpoch
            && !_incarnations.Contains(last.IncarnationId)
            && !_directories.Logs.All(log => log.PreviousBrokerEpoch == last.Epoch)
        )
        {
            IsRestored = true;
            Store();
        }
    }

    /// <summary>Returns whether other brokers may have newer records of a partition, and that can be reported. Thread-safe.</summary>
    public bool MayBeOutdated(MetadataImage image, TopicImage topic, int index) =>
        IsRestored && image.Features.MetadataVersion.HasDirectories && !IsUnchanged(topic.Id, index, topic.Partitions[index]);

    /// <summary>
    /// Records the broker epoch in the directories and deletes the <c>pending-start</c> file. Call it once the local metadata log has this
    /// startup's registration and the controller knows which replicas are outdated. Blocks.
    /// </summary>
    public void Complete(long brokerEpoch)
    {
        var others = _directories.Logs.Where(log => log != _directories.Metadata).ToList();
        var epoch = Encoding.UTF8.GetBytes(brokerEpoch.ToString(CultureInfo.InvariantCulture));
        try
        {
            // The metadata directory is written last, so that a crash in between does not make another directory seem older.
            foreach (var directory in others.Count > 0 ? others.Append(_directories.Metadata) : [])
            {
                SmallFile.Replace(_disk, Path.Join(directory.Path, EpochFileName), epoch);
            }
        }
        catch (IOException)
        {
            // A full or failed log directory must not stop the broker. Its replicas report the failure.
        }

        _knownTopics = TopicsImage.Empty;
        _disk.Delete(_path);
        _disk.SyncDirectory(_directory);
    }

    // A disk that was only unmounted also misses a registration, so it looks restored. Its replica is still the newest if no leader has
    // been elected since.
    private bool IsUnchanged(Uuid topicId, int index, PartitionImage partition) =>
        partition.Leader == PartitionImage.NoLeader
        && _knownTopics.Find(topicId)?.Find(index) is { } known
        && partition.LeaderEpoch <= known.LeaderEpoch + (known.Leader == PartitionImage.NoLeader ? 0 : 1);

    // Returns null if the directory has no readable epoch.
    private long? ReadEpoch(LogDirectory directory)
    {
        var path = Path.Join(directory.Path, EpochFileName);
        try
        {
            return _disk.FileExists(path) && long.TryParse(SmallFile.Read(_disk, path), CultureInfo.InvariantCulture, out var epoch)
                ? epoch
                : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private void Store() =>
        SmallFile.Replace(
            _disk,
            _path,
            Encoding.UTF8.GetBytes(
                string.Create(CultureInfo.InvariantCulture, $"0\n{_knownEpoch}\n{IsRestored}\n{string.Join('\n', _incarnations)}")
            )
        );
}
