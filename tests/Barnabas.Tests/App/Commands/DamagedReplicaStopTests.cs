using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests the rules of <c>can-stop</c> for a partition on the brokers 1, 2 and 3. Each digit of an argument is a broker.</summary>
public sealed class DamagedReplicaStopTests
{
    [Theory]
    [InlineData("123", "3", 1, 2, "1 of the 2")]
    [InlineData("123", "23", 1, 1, "0 of the 1")]
    [InlineData("3", "23", 1, 1, "0 of the 1")]
    [InlineData("123", "3", 3, 2, null)]
    [InlineData("123", "3", 1, 1, null)]
    [InlineData("123", "123", 1, 2, null)]
    [InlineData("12", "2", 1, 2, null)] // The check of the ISR reports this one.
    public void Damaged_replica_is_no_copy_unless_all_are_damaged(string isr, string damaged, int node, int minIsr, string? expected)
    {
        var problems = StopCheck.CheckDamage([node], [CreateTopic(isr)], _ => minIsr, ReportDamage(damaged)).ToList();
        Assert.Equal(expected is null ? 0 : 1, problems.Count);
        Assert.All(problems, problem => Assert.StartsWith($"t-0 would have {expected} intact in-sync replicas", problem));
    }

    [Theory, InlineData(1, false), InlineData(2, true), InlineData(3, false)]
    public void Truncated_report_prevents_the_stop_only_if_its_broker_has_a_remaining_replica(int broker, bool prevents)
    {
        var report = new ConditionReport(broker, ReportStatus.Listed) { LimitedKinds = [ConditionKind.ReplicaDamaged] };
        Assert.Equal(
            prevents ? ["broker 2 has more damaged replicas than it can list"] : [],
            StopCheck.CheckDamage([1], [CreateTopic("12")], _ => 1, [report])
        );
    }

    [Fact]
    public void Offline_member_of_the_ISR_is_no_copy()
    {
        var topic = CreateTopic("12");
        topic = topic with { Partitions = [topic.Partitions[0] with { Offline = [2] }] };
        Assert.Equal(["t-0 would lose its last in-sync replica"], StopCheck.CheckPartitions([1], [topic], _ => 1));
        Assert.Empty(StopCheck.CheckPartitions([3], [topic], _ => 2));
    }

    [Fact]
    public void Offline_member_of_the_ISR_is_worth_waiting_for()
    {
        var topic = CreateTopic("123");
        topic = topic with { Partitions = [topic.Partitions[0] with { Offline = [2] }] };
        Assert.True(StopCheck.CanImprove([1], [topic], _ => 2, new QuorumInfo(4, 1, 0, [], [])));
    }

    [Fact]
    public void Offline_member_of_the_ISR_is_no_intact_copy()
    {
        var topic = CreateTopic("123");
        topic = topic with { Partitions = [topic.Partitions[0] with { Offline = [2] }] };
        Assert.Single(StopCheck.CheckDamage([1], [topic], _ => 1, ReportDamage("3")));
    }

    private static List<ConditionReport> ReportDamage(string brokers) =>
        Parse(brokers)
            .ConvertAll(id => new ConditionReport(id, ReportStatus.Listed)
            {
                Conditions =
                [
                    new()
                    {
                        Kind = (sbyte)ConditionKind.ReplicaDamaged,
                        Topic = "t",
                        Partition = 0,
                        EndedMs = -1,
                    },
                ],
            });

    private static List<int> Parse(string digits) => [.. digits.Select(digit => digit - '0')];

    private static TopicInfo CreateTopic(string isr) =>
        TopicAdmin.ToInfo(
            new MetadataResponse.MetadataResponseTopic
            {
                Name = "t",
                Partitions = [new() { ReplicaNodes = [1, 2, 3], IsrNodes = Parse(isr) }],
            }
        );
}
