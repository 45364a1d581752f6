using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Users with no, some and all rights are told of every API what Apache Kafka 4.3 told them.</summary>
public sealed class RecordedAccessTests
{
    /// <summary>CVE-2023-50976: some APIs of transactions asked for no right.</summary>
    [Fact]
    [ConfigKey("authorizer.class.name")]
    [ConfigKey("super.users")]
    public async Task Every_API_tells_each_user_what_Kafka_told_him()
    {
        await using var broker = await NamedBroker.Start("node.id=1");
        AccessPlay.Judge(AccessPlay.Play(broker.Connect), mayWrite: false);
    }
}
