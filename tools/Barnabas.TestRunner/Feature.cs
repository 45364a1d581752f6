namespace Barnabas.TestRunner;

/// <summary>A feature of the product, whose tests are spread over several projects. Immutable.</summary>
/// <param name="Key">The value of <c>--feature</c>.</param>
/// <param name="BrokerTests">A class that tests the feature on a real broker, and must have a test in every complete run.</param>
/// <param name="Names">The feature's tests have one of these words in their namespace, class or method.</param>
internal sealed record Feature(string Key, string BrokerTests, params string[] Names)
{
    public static readonly Feature[] All =
    [
        new("apply", "Tests.App.Commands.Declarations.ApplyTests", "Declarations"),
        new("authentication", "Conformance.Security.ClientAuthenticationTests", "Sasl", "Authentication", "OAuth", "Token"),
        new("authorization", "Tests.Broker.Security.Authorization.RecordedAuthorizationTests", "Authoriz", "AclResponse", "Audit"),
        new("capture", "Connect.Tests.Pipeline.CommitTests", "Capture", "Pipeline", "MySql", "MariaDb", "PostgreSql", "Debezium"),
        new("compaction", "Tests.Embedded.CompactionTests", "Compact", "Clean"),
        new("console", "Tests.WebConsole.ChangeTests", "WebConsole", "Conformance.Web"),
        new("copying", "Connect.Tests.Copying.CopyTests", "Copying"),
        new("embedding", "Tests.Embedded.EmbeddedBrokerTests", "EmbeddedBroker", "EmbeddedCluster", "Embedding"),
        new("groups", "Client.Tests.Consuming.MemberLifecycleTests", "Group", "Member"),
        new("half-messages", "Client.Tests.Scheduling.HalfMessageTests", "HalfMessage", "Half_message"),
        new("hosting", "Client.Tests.Hosting.HostedConsumerTests", "Host", "Handling"),
        new("kafka-scripts", "Conformance.KafkaScripts.FormattedDirectoryTests", "KafkaScripts"),
        new("mirroring", "Tests.Broker.Mirroring.MirrorPromotionTests", "Mirror", "Failback"),
        new("monitoring", "Tests.Embedded.HttpKeyTests", "Metric", "HttpKey", "Doctor", "Health"),
        new("quotas", "Tests.Embedded.QuotaTests", "Quota", "Throttle"),
        new("reassignment", "Tests.App.Commands.ClusterCommandTests", "Reassign", "ClusterCommand", "ReplicaLogDirs"),
        new("replication", "Conformance.Pages.TutorialPageTests", "Replica", "Follower", "Tutorial_cluster"),
        new("retention", "Tests.Embedded.RetentionKeyTests", "Retention"),
        new("schedules", "Tests.Embedded.Schedules.DeliveryTests", "Schedul"),
        new("schemas", "Tests.Registry.ApiTests", "Schema", "Registry"),
        new("shares", "Client.Tests.Sharing.ShareConsumerTests", "Share", "Sharing", "WorkQueue"),
        new("streams", "Tests.Embedded.ShareAndStreamsKeyTests", "Streams"),
        new("tiering", "Tests.Broker.Tiering.TieredReadTests", "Tier", "ObjectStorage"),
        new("tls", "Tests.Embedded.TlsKeyTests", "Tls", "Certificate"),
        new("transactions", "Client.Tests.Producing.TransactionTests", "Transaction", "Txn"),
    ];
}
