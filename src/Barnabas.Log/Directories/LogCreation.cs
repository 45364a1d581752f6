using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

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
        var added = Array.FindAll(paths, path => !disk.DirectoryExists(path));
        foreach (var (path, (_, log)) in paths.Zip(logs).Where(_ => added.Length < paths.Length))
        {
            ThrowIfForeign(disk, path, log);
        }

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
                            LogStartOffset = startOffset,
                        }
                    )
                );
            }

            return opened;
        }
        catch (IOException e)
        {
            opened.ForEach(log => log.Log.Abandon());

            // The retry may choose another log directory, and the next startup would then find each partition twice.
            Array.ForEach(e is ResourceExhaustedException ? added : [], disk.DeleteDirectory);
            throw;
        }
    }

    // An interrupted creation leaves a directory without records, which the retry adopts.
    private static void ThrowIfForeign(IDisk disk, string path, NewLog log)
    {
        if (!disk.DirectoryExists(path))
        {
            return;
        }

        var isOwn = PartitionMetadataFile.Read(disk, path, out _) is { } topicId
            ? topicId == log.TopicId
            : !disk.List(path).Any(entry => entry.Length > 0 && SegmentNames.TryParse(entry.Name, SegmentNames.Data, out _));
        if (!isOwn)
        {
            throw new PartitionNameException(
                log.Partition,
                $"{path} already holds the records of another topic. If the names of the topics differ only in letter case, this disk "
                    + "cannot store both: delete the new topic, and choose another name. Otherwise, move the directory elsewhere"
            );
        }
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
