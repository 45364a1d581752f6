using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Inspection;
using Barnabas.Log.Journal;
using Barnabas.Log.Recovery;

namespace Barnabas.Broker.LogManagement;

/// <summary>A problem that <see cref="DataCheck"/> found.</summary>
/// <param name="Path">The affected file or directory.</param>
/// <param name="Description">What is wrong.</param>
/// <param name="Start">What a starting broker does about the problem, as a verb phrase such as "rebuilds it from the records".</param>
public sealed record DataProblem(string Path, string Description, string Start);

/// <summary>
/// Checks stored data for corruption. It runs the startup recovery on a disk that discards writes, and then also verifies the data that
/// recovery trusts. Used by one caller; blocks on the disk.
/// </summary>
/// <param name="path">A file, a partition directory or a data directory.</param>
public sealed class DataCheck(string path)
{
    private const string Undetected = "does not detect this, and consumers that read these records get an error";
    private readonly IDisk _disk = new FileDisk();
    private readonly string _path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    private MetadataImage _image = MetadataImage.Empty;

    /// <summary>The number of logs checked.</summary>
    public int LogCount { get; private set; }

    /// <summary>Why a data directory was not checked for missing replicas, or null.</summary>
    public string? Limitation { get; private set; }

    /// <summary>Called with each log's directory before the log is read.</summary>
    public Action<string> OnLogStarted { get; init; } = _ => { };

    /// <summary>Checks everything under the path, and yields each problem as it is found.</summary>
    /// <exception cref="IOException">There is nothing to check, a broker is using the directory, or the disk failed.</exception>
    public IEnumerable<DataProblem> Run(CancellationToken cancellationToken)
    {
        if (_disk.FileExists(_path))
        {
            return new DataCheck(Path.GetDirectoryName(_path)!) { OnLogStarted = OnLogStarted }.CheckFile(_path, this, cancellationToken);
        }

        if (!_disk.DirectoryExists(_path))
        {
            throw new IOException($"{_path} does not exist; specify a file, a partition directory or a data directory");
        }

        if (_disk.FileExists(Path.Join(_path, MetaProperties.FileName)))
        {
            return CheckDirectory(_path, _ => true, cancellationToken);
        }

        if (_disk.FileExists(Path.Join(_path, "..", MetaProperties.FileName)))
        {
            return CheckDirectory(Path.GetDirectoryName(_path)!, folder => folder == _path, cancellationToken);
        }

        return _disk.List(_path).Any(IsSegment)
            ? CheckStandaloneLog(_path)
            : throw new IOException($"{_path} contains no log and is not a data directory");
    }

    private IEnumerable<DataProblem> CheckFile(string file, DataCheck parent, CancellationToken cancellationToken)
    {
        var stem = Path.GetFileName(file).Split('.')[0];
        foreach (var problem in Run(cancellationToken))
        {
            // A problem of the directory also applies to its files, and the shared journal may have records for any of them.
            if (
                problem.Path == file
                || problem.Path == _path
                || Path.GetFileName(problem.Path) == JournalFormat.DirectoryName
                || Path.GetFileName(problem.Path).Split('.')[0] == stem
            )
            {
                yield return problem;
            }
        }

        parent.LogCount = LogCount;
    }

    private IEnumerable<DataProblem> CheckDirectory(string root, Predicate<string> isSelected, CancellationToken cancellationToken)
    {
        using var unused = LockIfUsed(root);
        using var dryRunDisk = new DryRunDisk(_disk);
        DataProblem? openError = null;
        LogDirectory? directory = null;
        try
        {
            directory = LogDirectory.Open(dryRunDisk, root, default);
        }
        catch (Exception e) when (e is LogDirectoryException or IOException)
        {
            openError = ToStartupFailure(root, e);
        }

        if (directory is null)
        {
            yield return openError!;
            yield break;
        }

        foreach (var checkpoint in directory.MalformedCheckpoints)
        {
            yield return new DataProblem(checkpoint.Path, checkpoint.Error!, "rebuilds it");
        }

        if (directory.HasJournal)
        {
            yield return new DataProblem(
                Path.Join(root, JournalFormat.DirectoryName),
                "the shared journal may have records that the segments lack; run 'barnabas log replay' first to check those too",
                "replays the journal"
            );
        }

        foreach (var problem in CheckMetadata(root, isSelected))
        {
            yield return problem;
        }

        var forecast = new ReplicaForecast(directory, _image);
        Limitation = root == _path ? forecast.Limitation : null;
        foreach (var problem in forecast.FindAbsent().Where(problem => isSelected(problem.Path)))
        {
            yield return problem;
        }

        foreach (
            var found in directory.Partitions.Where(found => isSelected(found.Path) && found.Partition.Topic != TopicNames.ClusterMetadata)
        )
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var problem in CheckPartition(root, found, directory.WasClean, forecast))
            {
                yield return problem;
            }
        }
    }

    // A running broker holds this lock. If the file is missing, no broker is running, and the check must not create it.
    private IDisposable? LockIfUsed(string root)
    {
        var file = Path.Join(root, ".lock");
        return _disk.FileExists(file)
            ? _disk.TryLock(file) ?? throw new IOException($"{root} is in use by a broker: stop the broker first, or check a copy")
            : null;
    }

    private List<DataProblem> CheckMetadata(string root, Predicate<string> isSelected)
    {
        var folder = Path.Join(root, MetadataLog.DirectoryName);
        var found = new List<DataProblem>();
        if (!_disk.DirectoryExists(folder))
        {
            return found;
        }

        using var dryRunDisk = new DryRunDisk(_disk);
        try
        {
            new QuorumStateFile(dryRunDisk, folder).Load();
            var location = new MetadataLocation(dryRunDisk, root, new MetadataLogConfig(), message =>
                found.Add(new DataProblem(folder, message, "repairs this and continues"))
            );
            var loaded = MetadataLoader.Load(location, new MetadataPublisher(), SystemClock.Instance.WallMs);
            _image = loaded.Replica.Images.Latest;
            LogCount += isSelected(folder) ? 1 : 0;
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            found.Add(ToStartupFailure(folder, e));
        }

        return isSelected(folder) ? found : [];
    }

    private List<DataProblem> CheckPartition(string root, PartitionDirectory found, bool wasClean, ReplicaForecast forecast)
    {
        if (found.Error is { } error)
        {
            return [new DataProblem(found.Path, error, "leaves the partition offline")];
        }

        OpenedLog? opened = null;
        var problems = CheckLog(found.Path, found.Partition, wasClean, dryRunDisk =>
        {
            using var directory = LogDirectory.Open(dryRunDisk, root, default);
            return opened = directory.OpenLog(found, GetConfig(found.Partition.Topic), SystemClock.Instance.WallMs);
        });
        return forecast.Check(found, opened?.Log) is { } unused ? [unused, .. problems] : problems;
    }

    private IEnumerable<DataProblem> CheckStandaloneLog(string folder)
    {
        var partition = TopicPartition.TryParse(Path.GetFileName(folder), out var parsed)
            ? parsed
            : new TopicPartition(Path.GetFileName(folder), 0);
        return CheckLog(folder, partition, wasClean: false, dryRunDisk => OpenAll(dryRunDisk, folder, partition));
    }

    private List<DataProblem> CheckLog(string folder, TopicPartition partition, bool wasClean, Func<IDisk, OpenedLog> start)
    {
        var found = new List<DataProblem>();
        OnLogStarted(folder);
        LogCount++;
        try
        {
            var startupReport = Recover(start);
            Describe(folder, startupReport, found);
            var fullReport = Recover(dryRunDisk => OpenAll(dryRunDisk, folder, partition));
            found.AddRange(
                fullReport
                    .CorruptRanges.Where(problem => !IsKnown(problem, startupReport))
                    .Select(problem => ToProblem(folder, problem, Undetected))
            );
            if (fullReport.BytesTruncated > 0 && startupReport.BytesTruncated == 0)
            {
                found.Add(new DataProblem(folder, $"the last {fullReport.BytesTruncated} bytes of the log are corrupt", Undetected));
            }

            // Ignore the indexes of segments that recovery rescans, because a killed broker leaves them incomplete.
            found.AddRange(
                IndexCheck
                    .Run(_disk, folder, wasClean ? 0 : startupReport.SegmentsScanned)
                    .Where(index => !startupReport.Rebuilt.Contains(index))
                    .Select(index => new DataProblem(
                        index,
                        "the index does not match the records",
                        "may trust it: delete the file, and the broker rebuilds it"
                    ))
            );
        }
        catch (IOException e)
        {
            var isContained = e is CorruptLogException or DiskAccessException;
            found.Add(new DataProblem(folder, e.Message, isContained ? "leaves the partition offline" : "takes the log directory offline"));
        }

        return found;
    }

    private RecoveryReport Recover(Func<IDisk, OpenedLog> open)
    {
        using var dryRunDisk = new DryRunDisk(_disk);
        var opened = open(dryRunDisk);
        opened.Log.Abandon();
        return opened.Report;
    }

    private OpenedLog OpenAll(IDisk dryRunDisk, string folder, TopicPartition partition) =>
        PartitionLog.Open(
            new LogOpenRequest
            {
                Disk = dryRunDisk,
                DirectoryPath = folder,
                Partition = partition,
                Config = GetConfig(partition.Topic),
                NowMs = SystemClock.Instance.WallMs,
            }
        );

    // Offset gaps are valid in compacted logs. A tiered log cannot rebuild its epoch history.
    private LogConfig GetConfig(string topic)
    {
        var policy = _image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), "cleanup.policy");
        var isCompacted = TopicNames.IsInternal(topic) || policy?.Contains("compact", StringComparison.Ordinal) == true;
        var isTiered = TieredTopics.IsTiered(_image, topic);
        return LogConfig.Default with
        {
            Cleanup = isCompacted ? CleanupPolicy.Compact : CleanupPolicy.Delete,
            Tiering = isTiered ? new() : null,
        };
    }

    private static void Describe(string folder, RecoveryReport report, List<DataProblem> found)
    {
        if (report.BytesTruncated > 0 && report.Lost.Count == 0)
        {
            found.Add(
                new DataProblem(folder, $"the last {report.BytesTruncated} bytes of the log are not a complete batch", "truncates them")
            );
        }

        found.AddRange(
            report.Lost.Select(lost => new DataProblem(
                folder,
                $"the records {lost.FirstOffset} to {lost.NextOffset - 1} are lost: they were not flushed when the host went down",
                "keeps the records after them"
            ))
        );
        found.AddRange(
            report.Missing.Select(missing => new DataProblem(
                folder,
                $"{missing} are missing: a segment was deleted or shortened",
                "copies the log again if another replica has them"
            ))
        );
        found.AddRange(
            report.Rebuilt.Select(file => new DataProblem(file, "the file is missing or invalid", "rebuilds it from the records"))
        );
        found.AddRange(
            report.CorruptSwaps.Select(name => new DataProblem(
                Path.Join(folder, name),
                "the compaction output is invalid",
                "deletes it and keeps the segments that it would have replaced"
            ))
        );
        found.AddRange(
            report.CorruptRanges.Select(problem => ToProblem(folder, problem, "leaves it in place and serves the records around it"))
        );
    }

    private static bool IsKnown(CorruptRange problem, RecoveryReport report) =>
        report.CorruptRanges.Contains(problem)
        || report.Lost.Any(lost => lost.FirstOffset <= problem.FirstOffset && problem.FirstOffset < lost.NextOffset);

    private static DataProblem ToProblem(string folder, CorruptRange problem, string start) =>
        new(Path.Join(folder, $"{problem.SegmentBaseOffset:D20}.log"), $"{problem}, are corrupt", start);

    private static bool IsSegment(DiskEntry entry) =>
        !entry.IsDirectory
        && entry.Name.Length == "00000000000000000000.log".Length
        && entry.Name.EndsWith(".log", StringComparison.Ordinal);

    private static DataProblem ToStartupFailure(string path, Exception error) => new(path, error.Message, "fails and changes nothing");
}
