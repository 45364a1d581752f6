using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Messages.Views;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>The result for one partition in a fetch response. Immutable.</summary>
internal readonly record struct FetchedPartitionResult(
    Uuid TopicId,
    int Partition,
    ErrorCode Error,
    long HighWatermark,
    long LastStableOffset,
    long LogStartOffset,
    int DivergingEpoch,
    long DivergingEndOffset,
    int PreferredReplica,
    AbortedTransaction[] Aborted
)
{
    /// <summary>The topic name in a response without topic IDs; otherwise null.</summary>
    public required string? Topic { get; init; }

    /// <summary>The position of the first batch in the frame.</summary>
    public required int RecordsPosition { get; init; }

    /// <summary>The size of the complete batches. A truncated last batch is fetched again.</summary>
    public required int Length { get; init; }

    /// <summary>The offset after the last complete batch, or -1 if there is none.</summary>
    public required long EndOffset { get; init; }

    public required int EndEpoch { get; init; }
}

/// <summary>
/// One fetch request. The client's loop creates it, and the connection's reader thread parses its response. Owned by one of them at a time.
/// </summary>
internal sealed class FetchCall(FetchRequest request, bool hasTopicIds, Action<FetchCall> onCompleted)
    : ConnectionCall(ApiKey.Fetch, LastVersionWithTopicNames, hasTopicIds ? MaxKnownVersion : LastVersionWithTopicNames)
{
    /// <summary>Version 12 is the last Fetch version with topic names, and the highest that Kafka 2.8 and 3.0 support.</summary>
    private const short LastVersionWithTopicNames = 12,
        MaxKnownVersion = 18;

    public ErrorCode Error { get; private set; }

    public int SessionId { get; private set; }

    public List<FetchedPartitionResult> Partitions { get; } = [];

    /// <summary>The response frame, of which the call holds one reference, or null without a response.</summary>
    public BufferLease? Frame { get; private set; }

    public override void Write(ByteWriter output) => request.Write(output, Version);

    public override void Read(in ResponseFrame response)
    {
        Frame = response.Retain(out var start, out var end);
        var frame = Frame.Span[..end];
        var view = FetchResponseView.Parse(frame, start, Version);
        Error = view.Error;
        SessionId = view.SessionId;
        for (var topics = view.Cursor(); topics.NextTopic(); )
        {
            var name = Version == LastVersionWithTopicNames ? Encoding.UTF8.GetString(topics.TopicName) : null;
            while (topics.NextPartition())
            {
                var length = CompletedFetch.GetCompleteBatchesLength(frame.Slice(topics.RecordsAt, topics.RecordsLength), out var last);

                // Brokers always return a complete first batch. Records without one are corrupt, or use a message format from before Kafka
                // 0.11.
                var error = length == 0 && topics.RecordsLength > 0 ? ErrorCode.CorruptMessage : topics.Error;
                Partitions.Add(
                    new FetchedPartitionResult(
                        topics.TopicId,
                        topics.Partition,
                        error,
                        topics.HighWatermark,
                        topics.LastStableOffset,
                        topics.LogStartOffset,
                        topics.DivergingEpoch,
                        topics.DivergingEndOffset,
                        topics.PreferredReadReplica,
                        topics.CopyAborted()
                    )
                    {
                        RecordsPosition = topics.RecordsAt,
                        Length = length,
                        EndOffset = length > 0 ? last.NextOffset : -1,
                        EndEpoch = last.PartitionLeaderEpoch,
                        Topic = name,
                    }
                );
            }
        }
    }

    public override void OnAttemptCompleted() => onCompleted(this);
}
