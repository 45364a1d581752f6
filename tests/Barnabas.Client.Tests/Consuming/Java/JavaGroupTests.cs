using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Java;

/// <summary>Checks that in a group with Java consumers, each record is read once and each partition has one owner.</summary>
[Collection(SlowBrokersCollection.Name)]
[Trait("Category", "Slow")]
public sealed class JavaGroupTests(BrokersFixture brokers, JavaMembers java) : IClassFixture<JavaMembers>
{
    [Theory]
    [OnBarnabas("range"), OnBarnabas("roundrobin"), OnBarnabas("sticky"), OnBarnabas("cooperative-sticky")]
    [OnKafka("range"), OnKafka("cooperative-sticky")]
    public async Task Either_client_can_lead_and_assign_topics_that_it_does_not_read(BrokerKind kind, string assignor)
    {
        var group = new MixedGroup(brokers, kind, java, "ours", "both", "javas");
        var first = group.Join(assignor, "ours", "both");
        group.Settle();
        var member = group.JoinJava(assignor, "both", "javas");
        group.Settle();
        Assert.Equal(0, member.Leads);
        await group.LeaveAsync(first);
        group.Join(assignor, "ours", "both");
        group.Settle();
        Assert.NotEqual(0, member.Leads);
        await group.EndAsync();
    }

    [Theory]
    [OnBarnabas("consumer", "consumer"), OnBarnabas("consumer", "range"), OnBarnabas("cooperative-sticky", "consumer")]
    [OnKafka("consumer", "consumer"), OnKafka("consumer", "range"), OnKafka("cooperative-sticky", "consumer")]
    public async Task Broker_assigns_if_any_member_uses_the_consumer_protocol(BrokerKind kind, string ours, string javaSide)
    {
        var group = new MixedGroup(brokers, kind, java, "ours", "both", "javas");
        group.Join(ours, "ours", "both");
        group.Settle();
        var member = group.JoinJava(javaSide, "both", "javas");
        group.Settle();
        group.Leave(member);
        group.JoinJava(javaSide, "javas");
        group.Settle();
        await group.EndAsync();
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Rolling_change_from_range_to_cooperative_sticky_succeeds(BrokerKind kind)
    {
        var group = new MixedGroup(brokers, kind, java, "both");
        var (ours, javaSide) = (group.Join("range", "both"), group.JoinJava("range", "both"));
        group.Settle();
        foreach (var assignors in (string[])["cooperative-sticky,range", "cooperative-sticky"])
        {
            await group.LeaveAsync(ours);
            ours = group.Join(assignors, "both");
            group.Settle();
            group.Leave(javaSide);
            javaSide = group.JoinJava(assignors, "both");
            group.Settle();
        }

        await group.EndAsync();
    }
}
