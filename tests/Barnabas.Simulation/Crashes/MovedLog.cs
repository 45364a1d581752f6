using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Moves a log between two log directories as the broker does. Runs in the test's thread until the disk injects a crash.</summary>
internal sealed class MovedLog
{
    private const string From = "/from",
        To = "/to";
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 600, IndexIntervalBytes = 100 };
    private readonly SimDisk _disk;
    private readonly ScriptedLog _topic = new("moved", new Uuid(7, 7));
    private LogDirectory _from;

    private MovedLog(SimDisk disk)
    {
        _disk = disk;
        Format(From, new Uuid(1, 1));
        Format(To, new Uuid(1, 2));
        _from = Open(From);
        _topic.Log = _from.CreateLog(_topic.Partition, _topic.Id, Config, 0).Log;
        Fill(20);
        Flush();
        Fill(2);
    }

    /// <summary>Whether the move has completed.</summary>
    public bool HasMoved { get; private set; }

    /// <summary>Creates a log that is flushed except for its tail.</summary>
    public static MovedLog Create(SimDisk disk) => new(disk);

    /// <summary>Moves the log while more records are appended.</summary>
    public void Move()
    {
        using var to = Open(To);
        using var copy = new LogCopy(to.CreateFuture(_topic.Partition, _topic.Id, new Uuid(3, 3), Config, 0, 0).Log, _topic.Log.View);
        CopyAll(copy);
        copy.Flush();
        Fill(3);
        CopyAll(copy);
        copy.Complete(_topic.Log.View);
        to.Promote(copy.Log, firstDirtyOffset: -1, 0);

        // The move is now acknowledged, so the copy must hold every record, regardless of the old log.
        _topic.MarkDurable(_topic.End);
        HasMoved = true;
        _topic.Log.Abandon();
        _from.Remove(_from.MarkDeleted(_topic.Partition, new Uuid(3, 4)));
    }

    /// <summary>Verifies after a crash that at least one directory holds the complete log.</summary>
    public void Verify(bool isPowerLoss)
    {
        using var from = Open(From);
        using var to = Open(To);
        var inTo = Check(to, isPowerLoss);
        Assert.True(inTo || !HasMoved, "the moved log is missing");

        // The old log holds only what was flushed in it. The tail is guaranteed only after the move.
        var inFrom = from.Partitions.Count == 1;
        Assert.True(inTo || inFrom, "the log is in neither directory");
        if (!inTo)
        {
            Check(from, isPowerLoss);
        }
    }

    private bool Check(LogDirectory directory, bool isPowerLoss)
    {
        foreach (var found in directory.Partitions)
        {
            Assert.Equal(_topic.Id, found.TopicId);
            _topic.Verify(directory.OpenLog(found, Config, 0).Log, isPowerLoss);
        }

        return directory.Partitions.Count == 1;
    }

    private void CopyAll(LogCopy copy)
    {
        while (copy.Read(_topic.Log.View, out var error))
        {
            Assert.Equal(ErrorCode.None, error);
            Assert.True(copy.Write(_topic.Log.View, 0));
        }
    }

    private void Fill(int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            _topic.Append(0, epoch: 0);
        }
    }

    private void Flush()
    {
        var job = _topic.Log.BeginFlush(includeActive: true);
        job.Run();
        _topic.Log.CompleteFlush(job);
        _topic.MarkDurable(_topic.Log.RecoveryPoint);
        _from.RecoveryPoints.Write([new PartitionOffset(_topic.Partition, _topic.Log.RecoveryPoint)]);
    }

    private void Format(string path, Uuid id)
    {
        _disk.CreateDirectory(path);
        _disk.SyncAll();
        LogDirectory.Format(_disk, path, new MetaProperties("a-cluster", 1, id));
    }

    private LogDirectory Open(string path) => LogDirectory.Open(_disk, path, new Uuid(9, 9));
}
