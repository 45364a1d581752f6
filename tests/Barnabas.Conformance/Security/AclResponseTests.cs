using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Security.Authorization;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Checks the response of every API to users who authenticate with PLAIN and SCRAM. Apache Kafka, if it is installed, verifies or rewrites
/// the recorded responses, and Barnabas must match them.
/// </summary>
[Trait("Category", "Slow")]
public sealed class AclResponseTests
{
    private const string Modules = "org.apache.kafka.common.security.";

    [PeerFact(Need.Kafka44)]
    public void Kafka_matches_the_recorded_responses_for_each_user() => Play(BrokerKind.Kafka44);

    [ProgramFact]
    public void Barnabas_matches_Kafkas_responses_for_each_user() => Play(BrokerKind.Barnabas);

    private static void Play(BrokerKind kind)
    {
        using var broker = BrokerProcess.Start(
            kind,
            new Dictionary<string, string>
            {
                ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                ["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
                ["sasl.mechanism.inter.broker.protocol"] = "PLAIN",
                ["listener.name.plaintext.scram-sha-256.sasl.jaas.config"] = $"{Modules}scram.ScramLoginModule required;",
                ["listener.name.plaintext.scram-sha-512.sasl.jaas.config"] = $"{Modules}scram.ScramLoginModule required;",
                ["listener.name.plaintext.plain.sasl.jaas.config"] =
                    $"{Modules}plain.PlainLoginModule required "
                    + $"username=\"{AuthorizationReplay.Admin}\" "
                    + $"password=\"{AuthorizationReplay.Password}\" user_{AuthorizationReplay.Admin}=\"{AuthorizationReplay.Password}\" "
                    + $"user_all=\"{AuthorizationReplay.Password}\";",
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["share.coordinator.state.topic.num.partitions"] = "1",
                ["super.users"] = $"User:{AuthorizationReplay.Admin};User:ANONYMOUS",
            }
        );
        AuthorizationReplay.AssertMatchesRecording(
            AuthorizationReplay.Replay(user =>
                new JsonKafkaConnection(broker.Port, user).Authenticate(AuthorizationReplay.CreateMechanism(user))
            ),
            mayWrite: kind == BrokerKind.Kafka44
        );
    }
}
