using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that users with no, some and all permissions get the same responses from every API as from Apache Kafka 4.3.</summary>
public sealed class RecordedAuthorizationTests
{
    /// <summary>CVE-2023-50976: some transaction APIs were not authorized.</summary>
    [Fact]
    [ConfigKey("authorizer.class.name")]
    [ConfigKey("super.users")]
    public async Task Every_API_authorizes_each_user_as_Kafka_does()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("node.id=1");
        AuthorizationReplay.AssertMatchesRecording(AuthorizationReplay.Replay(broker.Connect), mayWrite: false);
    }
}
