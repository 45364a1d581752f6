using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>The log messages of hosted clients. Event IDs and names are stable. Stateless.</summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Warning, "{Notice}")]
    public static partial void Notice(ILogger logger, string notice);

    [LoggerMessage(2, LogLevel.Critical, "The consumer {Name} has stopped after an unrecoverable error. Restart the application")]
    public static partial void Ended(ILogger logger, string name, Exception error);

    [LoggerMessage(
        3,
        LogLevel.Warning,
        "{Partition} at offset {Offset} has failed {Failures} times. Its key is paused, and the record is retried in {PauseMs} ms"
    )]
    public static partial void Rests(ILogger logger, string partition, long offset, int failures, long pauseMs, Exception error);

    [LoggerMessage(4, LogLevel.Error, "{Partition} at offset {Offset} has failed {Failures} times, and was forwarded to {Topic}")]
    public static partial void SentOn(ILogger logger, string partition, long offset, int failures, string topic, Exception error);

    [LoggerMessage(5, LogLevel.Error, "{Partition} at offset {Offset} has failed, and could not be forwarded to {Topic}")]
    public static partial void NotSentOn(ILogger logger, string partition, long offset, string topic, Exception error);

    [LoggerMessage(
        6,
        LogLevel.Warning,
        "The shutdown timeout expired. The unfinished records of the consumer {Name} will be delivered again"
    )]
    public static partial void CutOff(ILogger logger, string name);

    [LoggerMessage(7, LogLevel.Information, "{Event}")]
    public static partial void ClientEvent(ILogger logger, string @event);

    [LoggerMessage(8, LogLevel.Information, "Group {GroupId} assigned partitions {Partitions}")]
    public static partial void Assigned(ILogger logger, string? groupId, string partitions);

    [LoggerMessage(9, LogLevel.Information, "Group {GroupId} revoked partitions {Partitions}")]
    public static partial void Revoked(ILogger logger, string? groupId, string partitions);

    [LoggerMessage(10, LogLevel.Warning, "Lost partitions {Partitions} of group {GroupId}. Their uncommitted records are delivered again")]
    public static partial void Lost(ILogger logger, string? groupId, string partitions);

    [LoggerMessage(11, LogLevel.Error, "The consumer {Name} cannot read, and retries in {DelayMs} ms")]
    public static partial void ReadFailed(ILogger logger, string name, int delayMs, Exception error);

    [LoggerMessage(
        12,
        LogLevel.Warning,
        "A batch of {Count} records from {Partition} at offset {Offset} failed {Failures} times. Retrying in {DelayMs} ms"
    )]
    public static partial void BatchFailed(
        ILogger logger,
        int count,
        string partition,
        long offset,
        int failures,
        long delayMs,
        Exception error
    );

    [LoggerMessage(13, LogLevel.Warning, "{Partition} at offset {Offset} has failed. Retry {Retry} is scheduled in {Topic} after {Delay}")]
    public static partial void RetryScheduled(
        ILogger logger,
        string partition,
        long offset,
        int retry,
        string topic,
        TimeSpan delay,
        Exception error
    );

    [LoggerMessage(14, LogLevel.Warning, "{Partition} at offset {Offset} is not a check, and is skipped. Subscribe only to check topics")]
    public static partial void NotACheck(ILogger logger, string partition, long offset);

    [LoggerMessage(15, LogLevel.Warning, "{Partition} at offset {Offset} has failed in delivery {DeliveryCount}, and is released")]
    public static partial void Released(ILogger logger, string partition, long offset, int deliveryCount, Exception error);

    [LoggerMessage(16, LogLevel.Error, "{Partition} at offset {Offset} is rejected, and is not delivered again")]
    public static partial void Rejected(ILogger logger, string partition, long offset, Exception error);

    [LoggerMessage(17, LogLevel.Warning, "{Partition} at offset {Offset} cannot be deserialized yet. The consumer retries")]
    public static partial void NotPrepared(ILogger logger, string partition, long offset, Exception error);

    [LoggerMessage(
        18,
        LogLevel.Warning,
        "Two consumers of group {GroupId} share the retry topic {RetryTopic}, so a retry can get the other's delay, concurrency, "
            + "later retry topics and dead-letter topic. Give each consumer its own retry topics"
    )]
    public static partial void SharedRetryTopic(ILogger logger, string? groupId, string retryTopic);

    [LoggerMessage(
        19,
        LogLevel.Warning,
        "{Partition} at offset {Offset} has failed in another consumer ({Consumer}), but is retried by the handler of group {GroupId}. "
            + "Unless you have renamed a group or a topic, two applications share this retry topic. Give each its own retry topics"
    )]
    public static partial void ForeignRetry(ILogger logger, string partition, long offset, string? consumer, string? groupId);

    [LoggerMessage(30, LogLevel.Warning, "The consumer {GroupId} cannot write to {Topic}: {Problem}")]
    public static partial void CannotForward(ILogger logger, string? groupId, string topic, string problem);

    [LoggerMessage(
        31,
        LogLevel.Warning,
        "{Partition} at offset {Offset} was forwarded without some barnabas.failed headers, which exceed the size limit of {Topic}. "
            + "Raise max.message.bytes of that topic"
    )]
    public static partial void HeadersOmitted(ILogger logger, string partition, long offset, string topic);

    [LoggerMessage(
        32,
        LogLevel.Error,
        "The handler rejected {Partition} at offset {Offset}, or its batch, but it is retried because group {GroupId} has no dead-letter "
            + "topic. Set HandlingOptions.DeadLetterTopic, or return from the handler to skip a record"
    )]
    public static partial void RejectedWithoutDeadLetterTopic(ILogger logger, string partition, long offset, string? groupId);

    [LoggerMessage(33, LogLevel.Warning, "{Ambiguity}")]
    public static partial void Ambiguous(ILogger logger, string ambiguity);
}
