using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.Connect.Runtime;

/// <summary>Classifies the failures of Kafka. Stateless.</summary>
internal static class KafkaErrors
{
    /// <summary>True if another producer has the transactional ID, or if the coordinator has aborted the transaction.</summary>
    public static bool IsFenced(BarnabasException failure) => failure.Error is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch;

    /// <summary>Returns the remedy for a failure that no retry can fix, or null if a retry may succeed.</summary>
    public static string? GetRemedy(BarnabasException failure, KafkaClients clients) =>
        failure.Error switch
        {
            ErrorCode.TopicAuthorizationFailed
            or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.TransactionalIdAuthorizationFailed =>
                $"Allow {clients.Kind.TopicPermissions} on the {clients.Kind.Noun}'s topics, also Read on {clients.StateTopic}, "
                    + $"Read on the group {clients.GroupId}, and Write on the transactional ID {clients.GroupId}.",
            ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism or ErrorCode.IllegalSaslState => DescribeSecurityKeys(
                clients.Kind.KeyPrefix
            ),
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => "Raise max.message.bytes and segment.bytes of the topic.",
            ErrorCode.InvalidSessionTimeout => $"Set {clients.Kind.KeyPrefix}session.timeout.ms to a value that the brokers allow.",
            ErrorCode.InvalidTransactionTimeout => $"Set {clients.Kind.KeyPrefix}transaction.timeout.ms to a value that the brokers allow.",
            ErrorCode.InvalidTopicException
            or ErrorCode.InvalidPartitions
            or ErrorCode.InvalidConfig
            or ErrorCode.PolicyViolation
            or ErrorCode.InvalidRecord
            or ErrorCode.InvalidTimestamp
            or ErrorCode.UnsupportedCompressionType => "Create or configure the topic so that it accepts the records"
                + (clients.Kind == ConnectorKind.Capture ? ", or change the routing." : "."),
            ErrorCode.UnsupportedVersion or ErrorCode.InconsistentGroupProtocol =>
                $"Use brokers that support transactions, and use the group {clients.GroupId} for nothing else.",
            _ => null,
        };

    /// <summary>Returns the remedy for a failed authentication with the settings that have this prefix.</summary>
    public static string DescribeSecurityKeys(string prefix) =>
        $"Correct the {prefix}security.protocol, {prefix}sasl.* and {prefix}ssl.* settings.";
}
