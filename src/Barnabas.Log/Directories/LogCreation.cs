using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Recovery;

namespace Barnabas.Log.Directories;

/// <summary>A partition whose log is to be created.</summary>
public sealed record NewLog(TopicPartition Partition, Uuid TopicId, LogConfig Config);

/// <summary>Creates partition directories with empty logs. A topic ID is durable before its first segment. Stateless; blocks.</summary>
internal static class LogCreation
{
    /// <summary>Creates the named directories in a log directory. If it throws, no log stays open, and it may be called again.</summary>
    internal static List<OpenedLog> Run(IDisk disk, string root, (string Name, NewLog Log)[] logs, long startOffset, long nowMs)
    {
        var paths = Array.ConvertAll(logs, log => Path.Join(root, log.Name));
        using (var batch = new SyncBatch(disk))
        {
            for (var i = 0; i < logs.Length; i++)
            {
                FaultPoint.Here("create.before-directory");
                disk.CreateDirectory(paths[i]);
                FaultPoint.Here("create.before-metadata");
                PartitionMetadataFile.Write(batch, paths[i], logs[i].Log.TopicId);
                batch.SyncDirectory(paths[i]);
            }

            batch.SyncDirectory(root);
            batch.Commit();
        }

        var opened = new List<OpenedLog>(logs.Length);
        try
        {
            for (var i = 0; i < logs.Length; i++)
            {
                FaultPoint.Here("create.before-log");
                opened.Add(PartitionLog.Open(new LogOpenRequest
                {
                    Disk = disk,
                    DirectoryPath = paths[i],
                    Partition = logs[i].Log.Partition,
                    Config = logs[i].Log.Config,
                    NowMs = nowMs,
                    IsClean = true,
                    LogStartOffset = startOffset,
                }));
            }

            return opened;
        }
        catch (IOException)
        {
            opened.ForEach(log => log.Log.Abandon());
            throw;
        }
    }
}
