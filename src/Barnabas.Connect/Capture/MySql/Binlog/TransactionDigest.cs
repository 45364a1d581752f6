using System.IO.Hashing;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Distinguishes two transactions that have the same GTID, by their first events.</summary>
/// <param name="Timestamp">When the first statement with rows started, or 0 without rows. A replica logs the same time.</param>
/// <param name="Hash">A hash of the first rows and of further times, which a server with other settings may log differently.</param>
internal record struct TransactionDigest(uint Timestamp, ulong Hash)
{
    // The table ID and the flags depend on the server's caches.
    private const int UnstableBytes = TableMap.TableIdBytes + 2;

    /// <summary>True once later events no longer change the digest.</summary>
    public bool IsComplete { get; private set; }

    public static TransactionDigest Start(in GtidEvent start) => new(0, (ulong)start.CommitMicros);

    /// <summary>Adds the next event of the transaction.</summary>
    public void Add(in BinlogEvent next)
    {
        if (IsComplete)
        {
            return;
        }

        switch (next.Kind)
        {
            case BinlogEventKind.Query when Hash == 0:
                Hash = next.Timestamp;
                break;
            case BinlogEventKind.TableMap:
                Timestamp = next.Timestamp;
                break;
            case BinlogEventKind.Rows:
                Hash = XxHash3.HashToUInt64(next.Body[Math.Min(UnstableBytes, next.Body.Length)..], (long)Hash);
                IsComplete = true;
                break;
        }
    }
}
