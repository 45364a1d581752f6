using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>What an answer says of one partition. Immutable.</summary>
internal readonly record struct PartitionAnswer(
    Uuid TopicId, int Partition, ErrorCode Error, long HighWatermark, long LastStableOffset, long LogStartOffset, int DivergingEpoch,
    long DivergingEndOffset, int PreferredReplica, AbortedTransaction[] Aborted)
{
    /// <summary>The topic's name in a response without topic ids; otherwise null.</summary>
    public required string? Topic { get; init; }

    /// <summary>Where its whole batches lie in the frame; a last one that was cut off comes again.</summary>
    public required int RecordsAt { get; init; }

    /// <inheritdoc cref="RecordsAt"/>
    public required int Length { get; init; }

    /// <summary>The first offset behind the last whole batch; -1 without one.</summary>
    public required long EndOffset { get; init; }

    public required int EndEpoch { get; init; }
}

/// <summary>One fetch: made on the client's loop, read on the connection's thread, and back on the loop with its parts.</summary>
internal sealed class FetchCall(FetchRequest request, bool hasTopicIds, Action<FetchCall> returned)
    : ConnectionCall(ApiKey.Fetch, VersionOfNames, hasTopicIds ? HighestKnownVersion : VersionOfNames)
{
    /// <summary>Version 12 is the last one with topic names, and the highest one of Kafka 2.8 and 3.0.</summary>
    private const short VersionOfNames = 12, HighestKnownVersion = 18;

    public ErrorCode Error { get; private set; }

    public int SessionId { get; private set; }

    public List<PartitionAnswer> Partitions { get; } = [];

    /// <summary>The answer's frame, one reference of which is the call's; null without answer.</summary>
    public BufferLease? Frame { get; private set; }

    public override void Write(ByteWriter output) => request.Write(output, Version);

    public override void Read(in Answer answer)
    {
        Frame = answer.Keep(out var start, out var end);
        var frame = Frame.Span[..end];
        var view = FetchResponseView.Parse(frame, start, Version);
        (Error, SessionId) = (view.Error, view.SessionId);
        for (var topics = view.Cursor(); topics.NextTopic();)
        {
            var name = Version == VersionOfNames ? Encoding.UTF8.GetString(topics.TopicName) : null;
            while (topics.NextPartition())
            {
                var length = FindWhole(frame.Slice(topics.RecordsAt, topics.RecordsLength), out var last);

                // The first batch is always whole, however large; what is not one is of Kafka before 0.11, or damaged.
                var error = length == 0 && topics.RecordsLength > 0 ? ErrorCode.CorruptMessage : topics.Error;
                Partitions.Add(new PartitionAnswer(
                    topics.TopicId, topics.Partition, error, topics.HighWatermark, topics.LastStableOffset, topics.LogStartOffset,
                    topics.DivergingEpoch, topics.DivergingEndOffset, topics.PreferredReadReplica, topics.CopyAborted())
                {
                    RecordsAt = topics.RecordsAt, Length = length, EndOffset = length > 0 ? last.NextOffset : -1,
                    EndEpoch = last.PartitionLeaderEpoch, Topic = name,
                });
            }
        }
    }

    public override void Returned() => returned(this);

    private static int FindWhole(ReadOnlySpan<byte> records, out RecordBatchHeader last)
    {
        var length = 0;
        last = default;
        while (RecordBatchHeader.TryRead(records[length..], out var header) && header.SizeBytes <= records.Length - length)
        {
            last = header;
            length += (int)header.SizeBytes;
        }

        return length;
    }
}
