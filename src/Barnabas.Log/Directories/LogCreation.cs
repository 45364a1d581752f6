using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Directories;

/// <summary>A partition whose log is to be created.</summary>
public sealed record NewLog(TopicPartition Partition, Uuid TopicId, LogConfig Config);

/// <summary>
/// Creates partition directories with empty logs, durably. A topic ID is durable before its first segment. Stateless; blocks.
/// </summary>
internal static class LogCreation
{
    /// <summary>Creates the named directories in a log directory. If it throws, no log stays open, and it may be called again.</summary>
    internal static List<OpenedLog> Run(IDisk disk, string root, (string Name, NewLog Log)[] logs, long startOffset, long nowMs)
    {
        var paths = Array.ConvertAll(logs, log => Path.Join(root, log.Name));
        var names = new PartitionNameCheck(disk, root);
        var added = paths.Where((_, i) => !names.Verify(logs[i].Name, logs[i].Log.Partition, logs[i].Log.TopicId)).ToArray();
        var opened = new List<OpenedLog>(logs.Length);
        try
        {
            CreateDirectories(disk, root, paths.Zip(logs, (path, log) => (path, log.Log.TopicId)));
            foreach (var (path, (_, log)) in paths.Zip(logs))
            {
                FaultPoint.Here("create.before-log");
                opened.Add(
                    PartitionLog.Open(
                        new LogOpenRequest
                        {
                            Disk = disk,
                            DirectoryPath = path,
                            Partition = log.Partition,
                            Config = log.Config,
                            NowMs = nowMs,
                            IsClean = true,
                            DefersDirectorySync = true,
                            LogStartOffset = startOffset,
                        }
                    )
                );
            }

            // The shared journal can make records durable without a flush of their log, but its replay creates no segment.
            disk.SyncAll([], paths);
            return opened;
        }
        catch (IOException e)
        {
            opened.ForEach(log => log.Log.Abandon());

            // The retry may choose another log directory, and the next startup would then find each partition twice.
            Array.ForEach(e is ResourceExhaustedException ? added : [], path => Remove(disk, path, startOffset));
            throw;
        }
    }

    // The files are deleted by name, because listing them needs a descriptor.
    private static void Remove(IDisk disk, string path, long startOffset)
    {
        disk.Delete(SegmentNames.GetPath(path, startOffset, SegmentNames.Data));
        disk.Delete(Path.Join(path, SegmentNames.PartitionMetadata));
        disk.Delete(Path.Join(path, SegmentNames.PartitionMetadata + SyncBatch.Temporary));
        disk.DeleteDirectory(path);
    }

    private static void CreateDirectories(IDisk disk, string root, IEnumerable<(string Path, Uuid TopicId)> partitions)
    {
        using var batch = new SyncBatch(disk);
        foreach (var (path, topicId) in partitions)
        {
            FaultPoint.Here("create.before-directory");
            disk.CreateDirectory(path);
            FaultPoint.Here("create.before-metadata");
            PartitionMetadataFile.Write(batch, path, topicId);
            batch.SyncDirectory(path);
        }

        batch.SyncDirectory(root);
        batch.Commit();
    }
}
