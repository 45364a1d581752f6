using Barnabas.Base;

namespace Barnabas.Broker.Traffic;

/// <summary>The client traffic of one topic since startup. Safe from any thread: each counter is updated atomically.</summary>
internal sealed class TopicTraffic(string topic)
{
    private long _messagesIn;
    private long _bytesIn;
    private long _bytesOut;
    private long _produces;
    private long _failedProduces;
    private long _fetches;
    private long _failedFetches;

    public string Topic => topic;

    /// <summary>The current totals.</summary>
    public TrafficSums Sums =>
        new(
            Volatile.Read(ref _messagesIn),
            Volatile.Read(ref _bytesIn),
            Volatile.Read(ref _bytesOut),
            Volatile.Read(ref _produces),
            Volatile.Read(ref _failedProduces),
            Volatile.Read(ref _fetches),
            Volatile.Read(ref _failedFetches)
        );

    /// <summary>Counts a produce request for one partition.</summary>
    public void RecordProduce(int messages, int bytes, ErrorCode error)
    {
        Interlocked.Increment(ref _produces);
        if (error == ErrorCode.None)
        {
            Interlocked.Add(ref _messagesIn, messages);
            Interlocked.Add(ref _bytesIn, bytes);
        }
        else if (!IsRoutine(error))
        {
            Interlocked.Increment(ref _failedProduces);
        }
    }

    /// <summary>Counts a fetch request for one partition.</summary>
    public void RecordFetch(int bytes, ErrorCode error)
    {
        Interlocked.Increment(ref _fetches);
        if (bytes > 0)
        {
            Interlocked.Add(ref _bytesOut, bytes);
        }

        if (error != ErrorCode.None && !IsRoutine(error))
        {
            Interlocked.Increment(ref _failedFetches);
        }
    }

    /// <summary>Counts fetches of one partition that returned neither records nor an error.</summary>
    public void RecordEmptyFetches(long count) => Interlocked.Add(ref _fetches, count);

    // As in Kafka, errors that clients resolve themselves are not failures: clients find the new leader, split the batch, or reset the
    // offset.
    private static bool IsRoutine(ErrorCode error) =>
        error
            is ErrorCode.NotLeaderOrFollower
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.UnknownLeaderEpoch
                or ErrorCode.MessageTooLarge
                or ErrorCode.OffsetOutOfRange;
}

/// <summary>The traffic totals of one topic or of all topics. Immutable.</summary>
internal readonly record struct TrafficSums(
    long MessagesIn,
    long BytesIn,
    long BytesOut,
    long Produces,
    long FailedProduces,
    long Fetches,
    long FailedFetches
)
{
    public static TrafficSums operator +(in TrafficSums a, in TrafficSums b) =>
        new(
            a.MessagesIn + b.MessagesIn,
            a.BytesIn + b.BytesIn,
            a.BytesOut + b.BytesOut,
            a.Produces + b.Produces,
            a.FailedProduces + b.FailedProduces,
            a.Fetches + b.Fetches,
            a.FailedFetches + b.FailedFetches
        );
}
