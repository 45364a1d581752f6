using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>What a broker refused, in its own words, or those that Java's client has where the broker says none. Immutable.</summary>
internal sealed record BrokerFault(ErrorCode Error, string? Words = null)
{
    /// <summary>Why.</summary>
    public string Sentence => !string.IsNullOrEmpty(Words) ? Words : Error switch
    {
        ErrorCode.GroupIdNotFound => "The group id does not exist.",
        ErrorCode.NonEmptyGroup => "The group is not empty.",
        ErrorCode.GroupSubscribedToTopic => "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.",
        ErrorCode.UnknownTopicOrPartition => "This server does not host this topic-partition.",
        _ => Error.ProtocolName(),
    };

    /// <summary>As Java's client names it, which is what scripts find in the output.</summary>
    public override string ToString() =>
        $"org.apache.kafka.common.errors.{Error switch { ErrorCode.NonEmptyGroup => "GroupNotEmpty", ErrorCode.RequestTimedOut => "Timeout", _ => $"{Error}" }}Exception: {Sentence}";

    /// <summary>The first fault of a call.</summary>
    public static BrokerFault Of(BarnabasException fault) => fault is AdminException { Failures: [var first, ..] } ? Of(first) : new(fault.Error, fault.Message);

    /// <summary>One of several.</summary>
    public static BrokerFault Of(AdminFailure failure) => new(failure.Error, failure.BrokerMessage);
}
