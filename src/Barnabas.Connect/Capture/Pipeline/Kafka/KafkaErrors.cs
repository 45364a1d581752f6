using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.Connect.Capture.Pipeline.Kafka;

/// <summary>Classifies the failures of Kafka. Stateless.</summary>
internal static class KafkaErrors
{
    /// <summary>True if another producer has the transactional ID, or if the coordinator has aborted the transaction.</summary>
    public static bool IsFenced(BarnabasException failure) => failure.Error is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch;

    /// <summary>Returns the remedy for a failure that no retry can fix, or null if the capture should retry.</summary>
    public static string? GetRemedy(BarnabasException failure, KafkaClients clients) => failure.Error switch
    {
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.TransactionalIdAuthorizationFailed =>
            $"Allow Create, Write and DescribeConfigs on the capture's topics, also Read on {clients.StateTopic}, "
            + $"Read on the group {clients.GroupId}, and Write on the transactional ID {clients.GroupId}.",
        ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism or ErrorCode.IllegalSaslState =>
            "Correct the kafka.security.protocol, kafka.sasl.* and kafka.ssl.* settings.",
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => "Raise max.message.bytes and segment.bytes of the topic.",
        ErrorCode.InvalidSessionTimeout => "Set kafka.session.timeout.ms to a value that the brokers allow.",
        ErrorCode.InvalidTransactionTimeout => "Set kafka.transaction.timeout.ms to a value that the brokers allow.",
        ErrorCode.InvalidTopicException or ErrorCode.InvalidPartitions or ErrorCode.InvalidConfig or ErrorCode.PolicyViolation
            or ErrorCode.InvalidRecord or ErrorCode.InvalidTimestamp or ErrorCode.UnsupportedCompressionType =>
            "Create or configure the topic so that it accepts the records, or change the routing.",
        ErrorCode.UnsupportedVersion or ErrorCode.InconsistentGroupProtocol =>
            $"Use brokers that support transactions, and use the group {clients.GroupId} for nothing else.",
        _ => null,
    };
}
