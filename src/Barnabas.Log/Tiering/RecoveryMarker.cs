using Barnabas.Base.Seams;

namespace Barnabas.Log.Tiering;

/// <summary>What a replica knows about the completeness of its log's files.</summary>
public enum LogOrigin
{
    /// <summary>The files are those that the replica has last used.</summary>
    Kept,

    /// <summary>The directory had no segments, or they ended before the flushed offset, so the log may replace a longer one.</summary>
    Replaced,

    /// <summary>The log has a <see cref="RecoveryMarker"/>.</summary>
    Recovering,
}

/// <summary>
/// An empty file that marks a log which has yet to continue after its uploaded records. After a restart, nothing else distinguishes that
/// log from a complete one. Stateless; only the log's owner may call it.
/// </summary>
public static class RecoveryMarker
{
    internal const string Name = "tier-recovery";

    /// <summary>Marks a log durably.</summary>
    public static void Create(PartitionLog log)
    {
        if (log.Origin != LogOrigin.Recovering)
        {
            var disk = log.Writer.Active.Disk;
            disk.Open(Path.Join(log.DirectoryPath, Name), FileOpen.CreateOrTruncate).Dispose();
            disk.SyncDirectory(log.DirectoryPath);
            log.Origin = LogOrigin.Recovering;
        }
    }

    /// <summary>Records that a log needs no recovery. A marker that returns after a power failure only repeats the recovery.</summary>
    public static void Remove(PartitionLog log)
    {
        if (log.Origin == LogOrigin.Recovering)
        {
            log.Writer.Active.Disk.Delete(Path.Join(log.DirectoryPath, Name));
        }

        log.Origin = LogOrigin.Kept;
    }
}
