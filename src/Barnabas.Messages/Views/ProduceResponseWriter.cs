using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>One partition of a Produce response.</summary>
public readonly ref struct ProducedPartition
{
    public ProducedPartition() { }

    public int Index { get; init; }

    public ErrorCode Error { get; init; }

    /// <summary>The offset of the first record, or -1 after an error.</summary>
    public long BaseOffset { get; init; } = -1;

    /// <summary>The broker's timestamp on a LogAppendTime topic, otherwise -1.</summary>
    public long LogAppendTimeMs { get; init; } = -1;

    public long LogStartOffset { get; init; } = -1;

    /// <summary>The rejected records, or null. Version 8 and later.</summary>
    public List<ProduceResponse.BatchIndexAndErrorMessage>? RecordErrors { get; init; }

    /// <summary>Details of the error, or null. Version 8 and later.</summary>
    public string? ErrorMessage { get; init; }

    /// <summary>The ID of the current leader if this broker is not the leader; otherwise -1. Version 10 and later.</summary>
    public int CurrentLeaderId { get; init; } = -1;

    /// <summary>The current leader's epoch, or -1.</summary>
    public int CurrentLeaderEpoch { get; init; } = -1;
}

/// <summary>
/// Writes a Produce response, versions 3 to 13, without allocating. Each count is declared before its items.
/// <code>
/// FrameCodec.WriteResponseHeader(bytes, ApiKey.Produce, version, correlationId);
/// var response = new ProduceResponseWriter(bytes, version, topicCount: 1);
/// response.BeginTopic("orders"u8, topicId, partitionCount: 1);
/// response.WritePartition(new ProducedPartition { Index = 0, BaseOffset = 42, LogStartOffset = 0 });
/// response.End(throttleMs: 0);
/// </code>
/// </summary>
public ref struct ProduceResponseWriter
{
    private readonly ByteWriter _writer;
    private readonly short _version;
    private readonly bool _flexible;
    private ResponseTopics _topics;

    /// <summary>Starts the response body.</summary>
    public ProduceResponseWriter(ByteWriter writer, short version, int topicCount)
    {
        _writer = writer;
        _version = version;
        _flexible = version >= 9;
        _topics = new ResponseTopics(writer, version, _flexible, topicCount);
    }

    /// <summary>Starts a topic. Its UTF-8 name is written up to version 12, and its ID from version 13 on.</summary>
    public void BeginTopic(ReadOnlySpan<byte> name, Uuid id, int partitionCount) => _topics.Next(name, id, partitionCount);

    /// <summary>Writes one partition of the current topic.</summary>
    public void WritePartition(scoped in ProducedPartition partition)
    {
        _topics.NextPartition();
        _writer.WriteInt32(partition.Index);
        _writer.WriteInt16((short)partition.Error);
        _writer.WriteInt64(partition.BaseOffset);
        _writer.WriteInt64(partition.LogAppendTimeMs);
        if (_version >= 5)
        {
            _writer.WriteInt64(partition.LogStartOffset);
        }

        if (_version >= 8)
        {
            Codec.WriteList(_writer, partition.RecordErrors, _version, _flexible);
            Codec.WriteNullableString(_writer, partition.ErrorMessage, _flexible, nullable: true);
        }

        if (_flexible)
        {
            var hasLeader = _version >= 10 && (partition.CurrentLeaderId != -1 || partition.CurrentLeaderEpoch != -1);
            _writer.WriteUVarInt(hasLeader ? 1u : 0u);
            if (hasLeader)
            {
                ResponseParts.WriteIntIntTag(_writer, 0, partition.CurrentLeaderId, partition.CurrentLeaderEpoch);
            }
        }
    }

    /// <summary>
    /// Ends the response, and returns the writer position of the throttle time. The endpoints are the addresses of the current leaders, and
    /// are written from version 10 on.
    /// </summary>
    public int End(int throttleMs, List<ProduceResponse.NodeEndpoint>? endpoints = null)
    {
        _topics.End();
        var throttleAt = _writer.Length;
        _writer.WriteInt32(throttleMs);
        if (_flexible)
        {
            ResponseParts.WriteResponseTags(_writer, _version >= 10 ? endpoints : null, _version);
        }

        return throttleAt;
    }
}
