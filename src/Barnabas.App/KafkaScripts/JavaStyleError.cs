using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// A broker error with the broker's message, or with the Java client's default message if the broker sent none. Immutable.
/// </summary>
internal sealed record JavaStyleError(ErrorCode Error, string? BrokerMessage = null)
{
    /// <summary>The message.</summary>
    public string Message =>
        !string.IsNullOrEmpty(BrokerMessage)
            ? BrokerMessage
            : Error switch
            {
                ErrorCode.GroupIdNotFound => "The group id does not exist.",
                ErrorCode.NonEmptyGroup => "The group is not empty.",
                ErrorCode.GroupSubscribedToTopic =>
                    "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.",
                ErrorCode.UnknownTopicOrPartition => "This server does not host this topic-partition.",
                ErrorCode.OffsetOutOfRange => "The requested offset is not within the range of offsets maintained by the server.",
                ErrorCode.PolicyViolation => "Request parameters do not satisfy the configured policy.",
                ErrorCode.PreferredLeaderNotAvailable => "The preferred leader was not available.",
                ErrorCode.EligibleLeadersNotAvailable => "Eligible topic partition leaders are not available.",
                _ => Error.ProtocolName(),
            };

    /// <summary>Formats the error as the Java client's exception, which scripts match.</summary>
    public override string ToString()
    {
        var name = Error switch
        {
            ErrorCode.NonEmptyGroup => "GroupNotEmpty",
            ErrorCode.RequestTimedOut => "Timeout",
            _ => $"{Error}",
        };
        return $"org.apache.kafka.common.errors.{name}Exception: {Message}";
    }

    /// <summary>Returns the first error of a failed call.</summary>
    public static JavaStyleError From(BarnabasException exception) =>
        exception is AdminException { Failures: [var first, ..] } ? From(first) : new(exception.Error, exception.Message);

    /// <summary>Converts the error of one item of a call.</summary>
    public static JavaStyleError From(AdminFailure failure) => new(failure.Error, failure.BrokerMessage);
}
