using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Log.Retention;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Performs every kind of change on a log directory, and models what a crash at each point must and may leave behind. Runs in the test's
/// thread until the disk injects a crash.
/// </summary>
internal sealed class DirectoryScript(SimDisk disk)
{
    private const string Root = "/data";
    private const int EpochOffsets = 10;
    private static readonly MetaProperties Meta = new("a-cluster", 1, new Uuid(1, 1));

    private static readonly LogConfig Config = LogConfig.Default with
    {
        SegmentBytes = 600,
        IndexIntervalBytes = 100,
        RetentionBytes = 1500,
        RetentionMs = -1,
        Preallocate = true,
    };

    private readonly Dictionary<string, ScriptedLog> _topics = [];
    private readonly Randomness _ids = new(1);
    private LogDirectory? _directory;
    private bool _isFormatted;
    private bool _mayBeClean;
    private bool _mayHaveLostTail;
    private long _nowMs = 1_000_000;

    /// <summary>Runs the whole script, ending with a clean shutdown.</summary>
    public void Run()
    {
        disk.CreateDirectory(Root);
        disk.SyncAll();
        Open();
        var first = Create("first");
        Fill(first, 12);
        Flush(first, includeActive: true);
        WriteCheckpoints();
        Fill(first, 8);
        Truncate(first, 26);
        Fill(first, 5);
        Flush(first, includeActive: false);
        Truncate(first, 14);
        WriteCheckpoints(); // A truncation below the recovery point is checkpointed before the next append.
        Fill(first, 9);
        ApplyRetention(first);
        Fill(first, 2);
        AdvanceLogStart(first);
        ApplyRetention(first);
        var second = Create("second");
        Fill(second, 37);
        Flush(second, includeActive: false); // Flushes only the sealed segments.
        WriteCheckpoints();
        Flush(second, includeActive: true);
        Delete(second);
        Fill(Create("second"), 3);
        Close();

        Open();
        var reopened = _topics["first"];
        Fill(reopened, 6);
        Flush(reopened, includeActive: true);
        WriteCheckpoints();
        TruncateFully(reopened);
        Fill(reopened, 3);
        Delete(_topics["second"]);
        WriteCheckpoints();
        Close();
    }

    /// <summary>Opens the directory as a restart does. The recovery itself may crash.</summary>
    public void Recover()
    {
        if (LogDirectory.Inspect(disk, Root) == DirectoryKind.Kafka)
        {
            using var directory = LogDirectory.Open(disk, Root, new Uuid(1, 1));
            directory.ClearCleanShutdown();
            foreach (var found in directory.Partitions)
            {
                directory.OpenLog(found, Config, _nowMs, isReplicated: true);
            }
        }
    }

    /// <summary>Opens the directory and closes it cleanly.</summary>
    public void RecoverAndClose()
    {
        if (LogDirectory.Inspect(disk, Root) == DirectoryKind.Kafka)
        {
            using var directory = LogDirectory.Open(disk, Root, new Uuid(1, 1));
            directory.ClearCleanShutdown();
            var logs = directory.Partitions.Select(found => directory.OpenLog(found, Config, _nowMs, isReplicated: true).Log).ToList();
            logs.ForEach(log => log.Close());
            directory.RecoveryPoints.Write([.. logs.Select(log => new PartitionOffset(log.Partition, log.RecoveryPoint))]);
            _mayBeClean = true;
            _mayHaveLostTail = true;
            directory.CloseClean(7);
        }
    }

    /// <summary>Opens the directory after a crash and verifies its contents.</summary>
    public void Verify(bool isPowerLoss)
    {
        if (LogDirectory.Inspect(disk, Root) == DirectoryKind.Empty)
        {
            Assert.False(_isFormatted, "the directory's meta.properties is missing");
            return;
        }

        using var directory = LogDirectory.Open(disk, Root, new Uuid(1, 1));
        Assert.Equal(Meta, directory.Meta);
        Assert.True(_mayBeClean || !directory.WasClean, "the directory is marked as cleanly closed, but it was not closed");
        foreach (var found in directory.Partitions)
        {
            var topic = _topics.GetValueOrDefault(found.Partition.Topic);
            Assert.True(topic is not null, $"{found.Partition} was deleted");
            if (topic.Id == found.TopicId)
            {
                var opened = directory.OpenLog(found, Config, _nowMs, isReplicated: true);
                Assert.True(opened.Report.CorruptRanges.Count == 0, $"{found.Partition} is reported as corrupt: {opened.Report}");
                Assert.True(opened.Log is { Missing: null, HasLostEnd: false }, $"{found.Partition} is reported as incomplete");
                topic.Verify(opened.Log, isPowerLoss && (!directory.WasClean || _mayHaveLostTail));
            }
            else
            {
                Assert.False(topic.IsCreated, $"{found.Partition} belongs to topic {found.TopicId}, not {topic.Id}");
            }
        }

        Assert.All(_topics.Values.Where(topic => topic is { IsCreated: true, MayBeDeleted: false }), topic =>
            Assert.Contains(directory.Partitions, found => found.TopicId == topic.Id)
        );
    }

    private void Open()
    {
        if (LogDirectory.Inspect(disk, Root) == DirectoryKind.Empty)
        {
            LogDirectory.Format(disk, Root, Meta);
            _isFormatted = true;
        }

        _directory = LogDirectory.Open(disk, Root, new Uuid(1, 1));
        _directory.ClearCleanShutdown();
        _mayBeClean = false;
        foreach (var leftover in _directory.PendingDeletions)
        {
            _directory.Remove(leftover);
        }

        foreach (var found in _directory.Partitions)
        {
            var topic = _topics[found.Partition.Topic];
            topic.Log = _directory.OpenLog(found, Config, _nowMs, isReplicated: true).Log;
            topic.Log.MarkSegments();
            topic.Log.Publish(topic.Log.LogEndOffset);
        }
    }

    private ScriptedLog Create(string name)
    {
        // From here on, the old topic's directory must not reappear, and the new topic's directory may exist.
        var topic = _topics[name] = new ScriptedLog(name, _ids.NextUuid());
        topic.Log = _directory!.CreateLog(topic.Partition, topic.Id, Config, _nowMs).Log;
        topic.Log.MarkSegments();
        topic.IsCreated = true;
        return topic;
    }

    private void Delete(ScriptedLog topic)
    {
        topic.Log.Abandon();
        topic.MayBeDeleted = true;
        var deletedPath = _directory!.MarkDeleted(topic.Partition, _ids.NextUuid());
        _topics.Remove(topic.Partition.Topic);
        _directory.Remove(deletedPath);
    }

    private void Fill(ScriptedLog topic, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            topic.Append(_nowMs++, (int)(topic.End / EpochOffsets));
        }
    }

    private static void Flush(ScriptedLog topic, bool includeActive)
    {
        var job = topic.Log.BeginFlush(includeActive);
        job.Run();
        topic.Log.CompleteFlush(job);
        topic.MarkDurable(topic.Log.RecoveryPoint);
    }

    private void Truncate(ScriptedLog topic, long offset)
    {
        topic.BeginTruncation(offset);
        topic.Log.TruncateTo(offset);
        topic.EndTruncation();
    }

    private void TruncateFully(ScriptedLog topic)
    {
        topic.BeginFullTruncation(topic.End + 100);
        topic.Log.TruncateFully(topic.End, _nowMs);
        topic.EndTruncation();
    }

    private void ApplyRetention(ScriptedLog topic)
    {
        if (RetentionPlan.Create(topic.Log.View, Config, _nowMs) is { } plan)
        {
            topic.AllowStartOffset(plan.EndOffset);
            var job = topic.Log.Delete(plan, _nowMs)!;
            job.Rename();
            job.Remove();
        }
    }

    private static void AdvanceLogStart(ScriptedLog topic)
    {
        topic.AllowStartOffset(topic.End - 3);
        Assert.Equal(ErrorCode.None, topic.Log.AdvanceLogStart(topic.End - 3));
    }

    private void WriteCheckpoints()
    {
        var topics = _topics.Values.ToArray();
        _directory!.RecoveryPoints.Write([.. topics.Select(t => new PartitionOffset(t.Partition, t.Log.RecoveryPoint))]);
        _directory.LogStarts.Write([.. topics.Select(t => new PartitionOffset(t.Partition, t.Log.View.LogStartOffset))]);
        _directory.HighWatermarks.Write([.. topics.Select(t => new PartitionOffset(t.Partition, t.Log.View.HighWatermark))]);
    }

    private void Close()
    {
        foreach (var topic in _topics.Values)
        {
            topic.Log.Close();
            topic.MarkDurable(topic.End);
        }

        WriteCheckpoints();
        _mayBeClean = true;
        _directory!.CloseClean(7);
    }
}
