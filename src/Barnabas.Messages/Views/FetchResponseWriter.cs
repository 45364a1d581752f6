using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>An aborted transaction. The consumer skips the producer's records from this offset up to the abort marker.</summary>
public readonly record struct AbortedTransaction(long ProducerId, long FirstOffset);

/// <summary>One partition of a Fetch response.</summary>
public readonly ref struct FetchedPartition
{
    public FetchedPartition() { }

    public int Index { get; init; }

    public ErrorCode Error { get; init; }

    /// <summary>The high watermark, or -1 after an error.</summary>
    public long HighWatermark { get; init; } = -1;

    /// <summary>The last stable offset, or -1 if unknown.</summary>
    public long LastStableOffset { get; init; } = -1;

    /// <summary>The log start offset, or -1 if unknown.</summary>
    public long LogStartOffset { get; init; } = -1;

    /// <summary>
    /// If the fetcher's log diverges from the leader's, the last epoch that they share. Otherwise -1. Version 12 and later.
    /// </summary>
    public int DivergingEpoch { get; init; } = -1;

    /// <summary>The leader's end offset for the diverging epoch.</summary>
    public long DivergingEndOffset { get; init; } = -1;

    /// <summary>The ID of the current leader if this broker is not the leader; otherwise -1. Version 12 and later.</summary>
    public int CurrentLeaderId { get; init; } = -1;

    /// <summary>The current leader's epoch, or -1.</summary>
    public int CurrentLeaderEpoch { get; init; } = -1;

    /// <summary>The end offset of the KRaft snapshot that the replica must fetch instead of records, or -1. Version 12 and later.</summary>
    public long SnapshotEndOffset { get; init; } = -1;

    /// <summary>The epoch of the snapshot that ends at <see cref="SnapshotEndOffset"/>.</summary>
    public int SnapshotEpoch { get; init; } = -1;

    /// <summary>The aborted transactions that overlap the records. Written only if <see cref="HasAbortedTransactions"/> is set.</summary>
    public ReadOnlySpan<AbortedTransaction> AbortedTransactions { get; init; }

    /// <summary>
    /// Whether to write <see cref="AbortedTransactions"/>, as for a <c>read_committed</c> fetch. If false, the list is written as null.
    /// </summary>
    public bool HasAbortedTransactions { get; init; }

    /// <summary>The replica that the consumer should fetch from, or -1 to keep fetching from this broker. Version 11 and later.</summary>
    public int PreferredReadReplica { get; init; } = -1;

    /// <summary>The size of the record batches, which are sent separately, or -1 for null.</summary>
    public int RecordsLength { get; init; }
}

/// <summary>
/// Writes a Fetch response, versions 4 to 18, without allocating. Each count is declared before its items. Records are not written:
/// <see cref="WritePartition"/> returns the position at which they belong, and the connection interleaves the written bytes with file
/// slices. The frame size is the sum of both.
/// <code>
/// FrameCodec.WriteResponseHeader(bytes, ApiKey.Fetch, version, correlationId);
/// var response = new FetchResponseWriter(bytes, version, throttleMs: 0, ErrorCode.None, sessionId, topicCount: 1);
/// response.BeginTopic("orders"u8, topicId, partitionCount: 1);
/// var at = response.WritePartition(new FetchedPartition { Index = 0, HighWatermark = 42, RecordsLength = slice.Length });
/// splices.Add(at, slice);
/// response.End();
/// </code>
/// </summary>
public ref struct FetchResponseWriter
{
    private readonly ByteWriter _writer;
    private readonly short _version;
    private readonly bool _flexible;
    private ResponseTopics _topics;

    /// <summary>Starts the response body.</summary>
    public FetchResponseWriter(ByteWriter writer, short version, int throttleMs, ErrorCode error, int sessionId, int topicCount)
    {
        _writer = writer;
        _version = version;
        _flexible = version >= 12;
        writer.WriteInt32(throttleMs);
        if (version >= 7)
        {
            writer.WriteInt16((short)error);
            writer.WriteInt32(sessionId);
        }

        _topics = new ResponseTopics(writer, version, _flexible, topicCount);
    }

    /// <summary>Starts a topic. Its UTF-8 name is written up to version 12, and its ID from version 13 on.</summary>
    public void BeginTopic(ReadOnlySpan<byte> name, Uuid id, int partitionCount) => _topics.Next(name, id, partitionCount);

    /// <summary>Writes one partition of the current topic, and returns the writer position at which its records must be inserted.</summary>
    public int WritePartition(scoped in FetchedPartition partition)
    {
        _topics.NextPartition();
        _writer.WriteInt32(partition.Index);
        _writer.WriteInt16((short)partition.Error);
        _writer.WriteInt64(partition.HighWatermark);
        _writer.WriteInt64(partition.LastStableOffset);
        if (_version >= 5)
        {
            _writer.WriteInt64(partition.LogStartOffset);
        }

        WriteAbortedTransactions(partition);
        if (_version >= 11)
        {
            _writer.WriteInt32(partition.PreferredReadReplica);
        }

        if (partition.RecordsLength < 0)
        {
            Codec.WriteNullLength(_writer, _flexible, nullable: true, lengthBytes: 4);
        }
        else
        {
            Codec.WriteCount(_writer, partition.RecordsLength, _flexible);
        }

        var position = _writer.Length;
        if (_flexible)
        {
            WriteTags(partition);
        }

        return position;
    }

    /// <summary>Ends the response. The endpoints are the addresses of the current leaders, and are written from version 16 on.</summary>
    public void End(List<FetchResponse.NodeEndpoint>? endpoints = null)
    {
        _topics.End();
        if (_flexible)
        {
            ResponseParts.WriteResponseTags(_writer, _version >= 16 ? endpoints : null, _version);
        }
    }

    private readonly void WriteAbortedTransactions(scoped in FetchedPartition partition)
    {
        if (!partition.HasAbortedTransactions)
        {
            Codec.WriteNullLength(_writer, _flexible, nullable: true, lengthBytes: 4);
            return;
        }

        Codec.WriteCount(_writer, partition.AbortedTransactions.Length, _flexible);
        foreach (var aborted in partition.AbortedTransactions)
        {
            _writer.WriteInt64(aborted.ProducerId);
            _writer.WriteInt64(aborted.FirstOffset);
            if (_flexible)
            {
                _writer.WriteUVarInt(0);
            }
        }
    }

    private readonly void WriteTags(scoped in FetchedPartition partition)
    {
        var hasDiverging = partition.DivergingEpoch != -1 || partition.DivergingEndOffset != -1;
        var hasLeader = partition.CurrentLeaderId != -1 || partition.CurrentLeaderEpoch != -1;
        var hasSnapshot = partition.SnapshotEndOffset != -1 || partition.SnapshotEpoch != -1;
        _writer.WriteUVarInt((hasDiverging ? 1u : 0) + (hasLeader ? 1u : 0) + (hasSnapshot ? 1u : 0));
        if (hasDiverging)
        {
            ResponseParts.WriteIntLongTag(_writer, 0, partition.DivergingEpoch, partition.DivergingEndOffset);
        }

        if (hasLeader)
        {
            ResponseParts.WriteIntIntTag(_writer, 1, partition.CurrentLeaderId, partition.CurrentLeaderEpoch);
        }

        if (hasSnapshot)
        {
            ResponseParts.WriteLongIntTag(_writer, 2, partition.SnapshotEndOffset, partition.SnapshotEpoch);
        }
    }
}
