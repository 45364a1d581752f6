using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>An unflushed log of three batches whose middle batch was zeroed by a power loss. Owned by its test.</summary>
internal sealed class LogWithHole
{
    private const string Root = "/hollow";
    private readonly SimDisk _disk;

    private LogWithHole(SimDisk disk) => _disk = disk;

    /// <summary>Creates the log and syncs it to disk.</summary>
    public static LogWithHole Create(SimDisk disk)
    {
        disk.CreateDirectory(Root);
        var log = new LogWithHole(disk);
        var scripted = new ScriptedLog("hollow", new Uuid(1, 2)) { Log = log.Open() };
        scripted.Append(0, 0);
        scripted.Append(0, 0);
        scripted.Append(0, 0);
        scripted.Log.Abandon();
        using (var data = disk.Open($"{Root}/{0:D20}.log", FileOpen.ReadWrite))
        {
            var batchBytes = (int)data.Length / 3;
            data.Write(new byte[batchBytes], batchBytes);
        }

        disk.SyncAll();
        return log;
    }

    /// <summary>Opens the log as a restart after a crash does.</summary>
    public PartitionLog Open() =>
        PartitionLog
            .Open(
                new LogOpenRequest
                {
                    Disk = _disk,
                    DirectoryPath = Root,
                    Partition = new TopicPartition("hollow", 0),
                    Config = LogConfig.Default,
                    NowMs = 1,
                    IsClean = false,
                    RemovesHoles = true,
                }
            )
            .Log;
}
