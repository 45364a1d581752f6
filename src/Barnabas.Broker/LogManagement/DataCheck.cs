using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Inspection;
using Barnabas.Log.Recovery;

namespace Barnabas.Broker.LogManagement;

/// <summary>A problem that <see cref="DataCheck"/> found.</summary>
/// <param name="Path">The affected file or directory.</param>
/// <param name="Damage">What is wrong.</param>
/// <param name="Start">What a starting broker does about it, as a predicate.</param>
public sealed record DataDamage(string Path, string Damage, string Start);

/// <summary>
/// Checks stored data for corruption. It runs the startup recovery on a disk that discards writes, and then also verifies the data that
/// recovery trusts. Used by one caller; blocks.
/// </summary>
/// <param name="path">A file, a partition directory or a data directory.</param>
public sealed class DataCheck(string path)
{
    private const string Untouched = "does not detect this, and consumers that read these records get an error";
    private readonly IDisk _disk = new FileDisk();
    private readonly string _path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    private MetadataImage _image = MetadataImage.Empty;

    /// <summary>The number of logs checked.</summary>
    public int Logs { get; private set; }

    /// <summary>Called with each log's directory before the log is read.</summary>
    public Action<string> Begins { get; init; } = _ => { };

    /// <summary>Checks everything under the path, and yields each problem as it is found.</summary>
    /// <exception cref="IOException">There is nothing to check, a broker is using the directory, or the disk failed.</exception>
    public IEnumerable<DataDamage> Run(CancellationToken cancel)
    {
        if (_disk.FileExists(_path))
        {
            return new DataCheck(Path.GetDirectoryName(_path)!) { Begins = Begins }.OfFile(_path, this, cancel);
        }

        return !_disk.DirectoryExists(_path) ? throw new IOException($"{_path} does not exist; specify a file, a partition directory or a data directory")
            : _disk.FileExists(Path.Join(_path, MetaProperties.FileName)) ? OfDirectory(_path, _ => true, cancel)
            : _disk.FileExists(Path.Join(_path, "..", MetaProperties.FileName)) ? OfDirectory(Path.GetDirectoryName(_path)!, folder => folder == _path, cancel)
            : _disk.List(_path).Any(IsData) ? OfCopy(_path)
            : throw new IOException($"{_path} contains no log and is not a data directory");
    }

    private IEnumerable<DataDamage> OfFile(string file, DataCheck asked, CancellationToken cancel)
    {
        var stem = Path.GetFileName(file).Split('.')[0];
        foreach (var damage in Run(cancel))
        {
            // A problem of the directory also applies to its files.
            if (damage.Path == file || damage.Path == _path || Path.GetFileName(damage.Path).Split('.')[0] == stem)
            {
                yield return damage;
            }
        }

        asked.Logs = Logs;
    }

    private IEnumerable<DataDamage> OfDirectory(string root, Predicate<string> isAsked, CancellationToken cancel)
    {
        using var unused = LockWhereLocked(root);
        using var trial = new TrialDisk(_disk);
        DataDamage? refusal = null;
        LogDirectory? directory = null;
        try
        {
            directory = LogDirectory.Open(trial, root, default);
        }
        catch (Exception e) when (e is LogDirectoryException or IOException)
        {
            refusal = Refused(root, e);
        }

        if (directory is null)
        {
            yield return refusal!;
            yield break;
        }

        foreach (var damage in OfMetadata(root, isAsked))
        {
            yield return damage;
        }

        foreach (var found in directory.Partitions.Where(found => isAsked(found.Path) && found.Partition.Topic != TopicNames.ClusterMetadata))
        {
            cancel.ThrowIfCancellationRequested();
            foreach (var damage in OfPartition(root, found, directory.WasClean))
            {
                yield return damage;
            }
        }
    }

    // A running broker holds this lock. If the file is missing, no broker is running, and the check must not create it.
    private IDisposable? LockWhereLocked(string root)
    {
        var file = Path.Join(root, ".lock");
        return _disk.FileExists(file)
            ? _disk.TryLock(file) ?? throw new IOException($"{root} is in use by a broker: stop the broker first, or check a copy") : null;
    }

    private List<DataDamage> OfMetadata(string root, Predicate<string> isAsked)
    {
        var (folder, found) = (Path.Join(root, MetadataLog.DirectoryName), new List<DataDamage>());
        if (!_disk.DirectoryExists(folder))
        {
            return found;
        }

        using var trial = new TrialDisk(_disk);
        try
        {
            new QuorumStateFile(trial, folder).Load();
            var place = new MetadataPlace(trial, root, new MetadataLogConfig(), said => found.Add(new DataDamage(folder, said, "repairs this and continues")));
            var loaded = MetadataLoad.Run(place, new MetadataPublisher(), SystemClock.Instance.WallMs);
            _image = loaded.Replica.Images.Latest;
            Logs += isAsked(folder) ? 1 : 0;
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            found.Add(Refused(folder, e));
        }

        return isAsked(folder) ? found : [];
    }

    private IEnumerable<DataDamage> OfPartition(string root, PartitionDirectory found, bool wasClean)
    {
        if (found.Fault is { } fault)
        {
            return [new DataDamage(found.Path, fault, "leaves the partition offline")];
        }

        var stray = _image.Topics.Count > 0 && (found.TopicId is not { } id || _image.Topics.Find(id)?.Name != found.Partition.Topic)
            ? new[] { new DataDamage(found.Path, "the metadata has no topic with this name and ID", "renames it with the suffix -stray and ignores it") } : [];
        return stray.Concat(OfLog(found.Path, found.Partition, wasClean, trial =>
        {
            using var directory = LogDirectory.Open(trial, root, default);
            return directory.OpenLog(found, ConfigOf(found.Partition.Topic), SystemClock.Instance.WallMs);
        }));
    }

    private IEnumerable<DataDamage> OfCopy(string folder)
    {
        var partition = TopicPartition.TryParse(Path.GetFileName(folder), out var named) ? named : new TopicPartition(Path.GetFileName(folder), 0);
        return OfLog(folder, partition, wasClean: false, trial => OpenAll(trial, folder, partition));
    }

    private List<DataDamage> OfLog(string folder, TopicPartition partition, bool wasClean, Func<IDisk, OpenedLog> start)
    {
        var found = new List<DataDamage>();
        Begins(folder);
        Logs++;
        try
        {
            var asStarted = ReportOf(start);
            Describe(folder, asStarted, found);
            var whole = ReportOf(trial => OpenAll(trial, folder, partition));
            found.AddRange(whole.Damages.Where(damage => !IsKnown(damage, asStarted)).Select(damage => Of(folder, damage, Untouched)));
            if (whole.BytesCut > 0 && asStarted.BytesCut == 0)
            {
                found.Add(new DataDamage(folder, $"the last {whole.BytesCut} bytes of the log are corrupt", Untouched));
            }

            // Ignore the indexes of segments that recovery rescans, because a killed broker leaves them incomplete.
            found.AddRange(IndexCheck.Run(_disk, folder, wasClean ? 0 : asStarted.SegmentsScanned).Where(index => !asStarted.Rebuilt.Contains(index))
                .Select(index => new DataDamage(index, "the index does not match the records", "may trust it: delete the file, and the broker rebuilds it")));
        }
        catch (IOException e)
        {
            found.Add(new DataDamage(folder, e.Message, "takes the log directory offline"));
        }

        return found;
    }

    private RecoveryReport ReportOf(Func<IDisk, OpenedLog> open)
    {
        using var trial = new TrialDisk(_disk);
        var opened = open(trial);
        opened.Log.Abandon();
        return opened.Report;
    }

    private OpenedLog OpenAll(IDisk trial, string folder, TopicPartition partition) => PartitionLog.Open(new LogOpenRequest
    {
        Disk = trial, DirectoryPath = folder, Partition = partition, Config = ConfigOf(partition.Topic), NowMs = SystemClock.Instance.WallMs,
    });

    // Offset gaps are valid in compacted logs.
    private LogConfig ConfigOf(string topic)
    {
        var policy = _image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), "cleanup.policy");
        var isCompacted = TopicNames.IsInternal(topic) || policy?.Contains("compact", StringComparison.Ordinal) == true;
        return LogConfig.Default with { Cleanup = isCompacted ? CleanupPolicy.Compact : CleanupPolicy.Delete };
    }

    private static void Describe(string folder, RecoveryReport report, List<DataDamage> found)
    {
        if (report.BytesCut > 0 && report.Lost.Count == 0)
        {
            found.Add(new DataDamage(folder, $"the last {report.BytesCut} bytes of the log are not a complete batch", "truncates them"));
        }

        found.AddRange(report.Lost.Select(lost => new DataDamage(
            folder, $"the records {lost.FirstOffset} to {lost.NextOffset - 1} are lost: they were not flushed when the host went down", "keeps the records after them")));
        found.AddRange(report.Rebuilt.Select(file => new DataDamage(file, "the file is missing or invalid", "rebuilds it from the records")));
        found.AddRange(report.SpoiledSwaps.Select(name => new DataDamage(
            Path.Join(folder, name), "the compaction output is invalid", "deletes it and keeps the segments that it would have replaced")));
        found.AddRange(report.Damages.Select(damage => Of(folder, damage, "leaves it in place and serves the records around it")));
    }

    private static bool IsKnown(LogDamage damage, RecoveryReport report) =>
        report.Damages.Contains(damage) || report.Lost.Any(lost => lost.FirstOffset <= damage.FirstOffset && damage.FirstOffset < lost.NextOffset);

    private static DataDamage Of(string folder, LogDamage damage, string start) => new(
        Path.Join(folder, $"{damage.SegmentBaseOffset:D20}.log"), $"{damage}, are corrupt", start);

    private static bool IsData(DiskEntry entry) => !entry.IsDirectory && entry.Name.Length == "00000000000000000000.log".Length
        && entry.Name.EndsWith(".log", StringComparison.Ordinal);

    private static DataDamage Refused(string path, Exception fault) => new(path, fault.Message, "fails and changes nothing");
}
