using Barnabas.Base;
using Barnabas.Broker.ColdReading;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>The result of reading one partition of a fetch.</summary>
internal struct FetchPartitionResult
{
    public ErrorCode Error;

    /// <summary>The reader's status, or the default if no read was needed. A pending partition has offsets, but no records.</summary>
    public ReadStatus Status;

    /// <summary>The log view that was read, or null if the partition has an error.</summary>
    public LogView? View;

    /// <summary>The records. The read holds a reference until the reply takes ownership.</summary>
    public FileSlice Records;

    /// <summary>
    /// The blocks that contain <see cref="Records"/>, if those were read into memory, bypassing the page cache. The read holds a reference
    /// to each until the reply takes ownership.
    /// </summary>
    public List<ColdBlock>? Blocks;

    /// <summary>The location of the records in the log, used to look up the aborted transactions in their range.</summary>
    public LogSlice Slice;

    /// <summary>The last epoch that both logs share, and its end offset in this log. Null if the logs do not diverge.</summary>
    public EpochEntry? Diverging;

    /// <summary>The preferred read replica, or null.</summary>
    public int? PreferredReadReplica;

    /// <summary>Whether the follower receives no records because it is throttled.</summary>
    public bool IsThrottled;

    /// <summary>The number of record bytes passed to the reply.</summary>
    public int Length;

    /// <summary>Whether the response includes the partition.</summary>
    public bool IsIncluded;

    /// <summary>The number of record bytes that this read holds.</summary>
    public readonly int RecordBytes => Records.Length;

    /// <summary>Releases the records.</summary>
    public void Release()
    {
        Records.Release();
        Records = default;
        Blocks?.ForEach(block => block.Release());
        Blocks = null;
    }
}
