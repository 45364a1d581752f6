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

/// <summary>Something that is damaged.</summary>
/// <param name="Path">Where.</param>
/// <param name="Damage">What is wrong.</param>
/// <param name="Start">What a broker does about it when it starts.</param>
public sealed record DataDamage(string Path, string Damage, string Start);

/// <summary>
/// Reads files as a start does, on a disk that forgets what is changed, and then those bytes too that a start trusts. Used by one caller; blocks.
/// </summary>
/// <param name="path">A file, the folder of a partition, or a data directory.</param>
public sealed class DataCheck(string path)
{
    private const string Untouched = "does not look there, and serves it: who reads it gets an error";
    private readonly IDisk _disk = new FileDisk();
    private readonly string _path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    private MetadataImage _image = MetadataImage.Empty;

    /// <summary>Logs that were read.</summary>
    public int Logs { get; private set; }

    /// <summary>Takes the folder of each log before it is read.</summary>
    public Action<string> Begins { get; init; } = _ => { };

    /// <summary>Looks at everything; damage comes when it is found.</summary>
    /// <exception cref="IOException">There is nothing to read, a broker uses it, or the disk failed.</exception>
    public IEnumerable<DataDamage> Run(CancellationToken cancel)
    {
        if (_disk.FileExists(_path))
        {
            return new DataCheck(Path.GetDirectoryName(_path)!) { Begins = Begins }.OfFile(_path, this, cancel);
        }

        return !_disk.DirectoryExists(_path) ? throw new IOException($"there is no {_path}; name a file, the folder of a partition, or a data directory")
            : _disk.FileExists(Path.Join(_path, MetaProperties.FileName)) ? OfDirectory(_path, _ => true, cancel)
            : _disk.FileExists(Path.Join(_path, "..", MetaProperties.FileName)) ? OfDirectory(Path.GetDirectoryName(_path)!, folder => folder == _path, cancel)
            : _disk.List(_path).Any(IsData) ? OfCopy(_path)
            : throw new IOException($"{_path} holds no log and is no data directory");
    }

    private IEnumerable<DataDamage> OfFile(string file, DataCheck asked, CancellationToken cancel)
    {
        var stem = Path.GetFileName(file).Split('.')[0];
        foreach (var damage in Run(cancel))
        {
            // What is said of a folder is true of its files.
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

    // A broker keeps the file locked while it runs. Where there is none, nobody does, and none is made.
    private IDisposable? LockWhereLocked(string root)
    {
        var file = Path.Join(root, ".lock");
        return _disk.FileExists(file)
            ? _disk.TryLock(file) ?? throw new IOException($"a broker uses {root}: stop it first, or look at a copy") : null;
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
            var place = new MetadataPlace(trial, root, new MetadataLogConfig(), said => found.Add(new DataDamage(folder, said, "does this, and goes on")));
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
            ? new[] { new DataDamage(found.Path, "the metadata has no topic of this name and id", "renames it to -stray, and leaves it alone") } : [];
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
                found.Add(new DataDamage(folder, $"the last {whole.BytesCut} bytes of the log are damaged", Untouched));
            }

            // Those of segments that it reads again are no matter: a broker that was killed leaves them unfinished.
            found.AddRange(IndexCheck.Run(_disk, folder, wasClean ? 0 : asStarted.SegmentsScanned).Where(index => !asStarted.Rebuilt.Contains(index))
                .Select(index => new DataDamage(index, "it does not fit the records", "may believe it: remove it, and it is made anew")));
        }
        catch (IOException e)
        {
            found.Add(new DataDamage(folder, e.Message, "takes the directory out of service"));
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

    // Compacted logs have gaps by right.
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
            found.Add(new DataDamage(folder, $"the last {report.BytesCut} bytes of the log are no whole batch", "cuts them off"));
        }

        found.AddRange(report.Lost.Select(lost => new DataDamage(
            folder, $"the records {lost.FirstOffset} to {lost.NextOffset - 1} are gone: they were not flushed when the machine stopped", "keeps those behind them")));
        found.AddRange(report.Rebuilt.Select(file => new DataDamage(file, "it is missing or wrong", "makes it anew from the records")));
        found.AddRange(report.SpoiledSwaps.Select(name => new DataDamage(
            Path.Join(folder, name), "it is not what a compaction wrote", "removes it, and keeps the segments that it was to replace")));
        found.AddRange(report.Damages.Select(damage => Of(folder, damage, "leaves it as it is, and serves the records around it")));
    }

    private static bool IsKnown(LogDamage damage, RecoveryReport report) =>
        report.Damages.Contains(damage) || report.Lost.Any(lost => lost.FirstOffset <= damage.FirstOffset && damage.FirstOffset < lost.NextOffset);

    private static DataDamage Of(string folder, LogDamage damage, string start) => new(
        Path.Join(folder, $"{damage.SegmentBaseOffset:D20}.log"), $"{damage}, are damaged", start);

    private static bool IsData(DiskEntry entry) => !entry.IsDirectory && entry.Name.Length == "00000000000000000000.log".Length
        && entry.Name.EndsWith(".log", StringComparison.Ordinal);

    private static DataDamage Refused(string path, Exception fault) => new(path, fault.Message, "is refused, and changes nothing");
}
