using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Streams;
using static Barnabas.Tests.Cluster.Groups.StreamsFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the topology, reconciliation, commits and protocol changes of streams groups.</summary>
public sealed class StreamsGroupTests
{
    private const string AllTasks = "0_0 0_1 1_0 1_1";

    private GroupFixture _fixture = Create();

    [Fact]
    public void Group_has_no_tasks_until_its_topics_exist_with_the_right_partition_counts()
    {
        _fixture.Image = ConsumerFixture.Topics();
        Assert.Equal("2 [] MissingSourceTopics", Join("a"));
        _fixture.Image = _fixture.Image.With("t", 2);
        var missing = _fixture.StreamsHeartbeat(CreateHeartbeat("a", 2)).MissingTopics;
        Assert.Equal(["changelog 2", "repartition 2"], missing.Select(topic => $"{topic.Name} {topic.NumPartitions}"));
        _fixture.Image = _fixture.Image.With("repartition", 2).With("changelog", 3);
        Assert.Equal("4 IncorrectlyPartitionedTopics", Heartbeat("a", 3));
        Assert.Equal("NotReady", _fixture.DescribeStreamsGroup().GroupState);
        _fixture.Image = _fixture.Image.With("changelog", 2);
        Assert.Equal($"5 [{AllTasks}]", Heartbeat("a", 4));
    }

    [Fact]
    public void First_assignment_waits_for_the_initial_delay()
    {
        _fixture = Create(delayMs: 3_000);
        Assert.Equal("19 23 17 22", _fixture.RecordsOf(() => Assert.Equal("1 [] AssignmentDelayed", Join("a"))));
        Assert.Equal("21 20", _fixture.RecordsOf(() => _fixture.Advance(3_000)));
        Assert.Equal($"2 [{AllTasks}]", Heartbeat("a", 1));
    }

    [Fact]
    public void Task_moves_only_after_its_owner_reports_it_revoked_even_under_a_new_coordinator()
    {
        Join("a");
        Assert.Equal("3 []", Join("b"));
        Assert.Equal("2 [0_0 1_0]", Heartbeat("a", 2));
        _fixture = Create(log: _fixture);
        Assert.Equal("2 [0_0 1_0]", Heartbeat("a", 2, AllTasks));
        Assert.Equal("3", Heartbeat("b", 3));
        Assert.Equal("3", Heartbeat("a", 2, "0_0 1_0"));
        Assert.Equal("3 [0_1 1_1]", Heartbeat("b", 3));
        Assert.Equal("FencedMemberEpoch", Heartbeat("a", 2, AllTasks));
        Assert.Equal("3 [0_0 1_0]", Join("a"));
    }

    [Fact]
    public void Assignment_is_repeated_until_the_member_reports_it()
    {
        Assert.Equal($"2 [{AllTasks}]", Join("a"));
        Assert.Equal($"2 [{AllTasks}]", Heartbeat("a", 2, ""));
        Assert.Equal($"2 [{AllTasks}]", Heartbeat("a", 2, "0_0 1_0"));
        Assert.Equal("2", Heartbeat("a", 2, "1_1 0_1 1_0 0_0"));
        Assert.Equal("2", Heartbeat("a", 2));
    }

    [Fact]
    public void Member_that_does_not_revoke_is_removed()
    {
        Join("a");
        Join("b");
        Heartbeat("a", 2);
        _fixture.Advance(10_000);
        Assert.Equal($"4 [{AllTasks}]", Heartbeat("b", 3));
    }

    [Theory]
    [InlineData("other", 2)]
    [InlineData("a", 0)]
    public void Only_stateful_tasks_get_standbys_and_only_in_other_processes(string process, int standbys)
    {
        _fixture = Create(standbys: 1);
        Join("a");
        _fixture.StreamsHeartbeat(CreateJoin("b", process));
        var tasks = _fixture.DescribeStreamsGroup().Members.SelectMany(member => member.TargetAssignment.StandbyTasks).ToList();
        Assert.All(tasks, each => Assert.Equal("1", each.SubtopologyId));
        Assert.Equal(standbys, tasks.Sum(each => each.Partitions.Count));
    }

    [Fact]
    public void Older_epoch_may_commit_only_the_tasks_that_the_member_still_has()
    {
        Join("a");
        Join("b");
        Heartbeat("a", 2, "0_0 1_0");
        Assert.Equal(ErrorCode.None, Commit(0, 2));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit(1, 2));
        Assert.Equal(ErrorCode.None, Commit(1, 3));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit(0, 4));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void Static_member_returns_without_a_rebalance_and_still_has_a_session(string newId)
    {
        _fixture.StreamsHeartbeat(CreateJoin("a", "p", "i"));
        Assert.Equal("UnreleasedInstanceId", _fixture.StreamsHeartbeat(CreateJoin("c", "p", "i")).Summarize());
        _fixture.StreamsHeartbeat(CreateHeartbeat("a", -2, instance: "i"));
        Assert.Equal($"2 [{AllTasks}]", _fixture.StreamsHeartbeat(CreateJoin(newId, "p", "i")).Summarize());
        _fixture.Advance(45_000);
        Assert.Equal("Empty", _fixture.DescribeStreamsGroup().GroupState);
    }

    [Fact]
    public void Topology_that_contradicts_itself_or_the_group_is_rejected()
    {
        var invalid = CreateJoin("a");
        invalid.Topology!.Subtopologies[0].CopartitionGroups.Add(new() { SourceTopics = [7] });
        Assert.Equal("StreamsInvalidTopology", _fixture.StreamsHeartbeat(invalid).Summarize());
        Assert.Empty(_fixture.Log.Records);
        Join("a");
        Assert.Equal("InvalidRequest", _fixture.StreamsHeartbeat(invalid).Summarize());
        Assert.Equal("InvalidRequest", Heartbeat("a", 2, "0_2"));
    }

    [Fact]
    public void Empty_group_changes_its_protocol_and_keeps_its_offsets_after_any_compaction()
    {
        foreach (var type in new[] { "streams", "classic", "streams", "classic" })
        {
            if (type == "streams")
            {
                Assert.Equal(ErrorCode.None, Commit(0, _fixture.StreamsHeartbeat(CreateJoin("a")).Response.MemberEpoch));
                Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(GroupFixture.Request("g")).Result.ErrorCode);
                AssertEveryCompactionLoads("streams Stable");
                Heartbeat("a", -1);
            }
            else
            {
                _fixture.Leave("g", (_fixture.CreateStableGroup("g").Member, null));
            }

            AssertEveryCompactionLoads($"{type} Empty");
        }
    }

    private static GroupFixture Create(int delayMs = 0, int standbys = 0, GroupFixture? log = null)
    {
        var streams = new StreamsGroupConfig
        {
            InitialRebalanceDelayMs = delayMs,
            StandbyReplicas = standbys,
            AssignmentIntervalMs = 0,
        };
        return new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 0, Streams = streams }, log?.Log)
        {
            Image = ConsumerFixture.Topics(("t", 2), ("repartition", 2), ("changelog", 2)),
        };
    }

    private static (object Key, bool IsTombstone) Classify(GroupRecord record) =>
        record switch
        {
            MembershipRecord each => (each with { Value = null }, each.Value is null),
            GroupMetadataRecord each => (each with { Value = null }, each.Value is null),
            _ => ((OffsetRecord)record with { Value = null }, false),
        };

    // Compaction cleans a prefix of the log, and later also removes that prefix's tombstones.
    private void AssertEveryCompactionLoads(string expected)
    {
        var records = _fixture.Log.Records;
        for (var cleaned = 0; cleaned <= records.Count; cleaned++)
        {
            foreach (var keepsTombstones in new[] { true, false })
            {
                var log = GroupFixture.NewLog();
                log.Records.AddRange(
                    records.Where(
                        (record, at) =>
                            at >= cleaned
                            || (
                                (keepsTombstones || !Classify(record).IsTombstone)
                                && records.FindLastIndex(cleaned - 1, other => Classify(other).Key.Equals(Classify(record).Key)) == at
                            )
                    )
                );
                var loaded = new GroupFixture(log: log);
                Assert.Equal([expected], loaded.List().Select(group => $"{group.GroupType} {group.GroupState}"));
                Assert.Equal(5, loaded.Fetch("g", "t", 0).CommittedOffset);
            }
        }
    }

    private string Join(string member) => _fixture.StreamsHeartbeat(CreateJoin(member)).Summarize();

    private string Heartbeat(string member, int epoch, string? owned = null) =>
        _fixture.StreamsHeartbeat(CreateHeartbeat(member, epoch, owned)).Summarize();

    private ErrorCode Commit(int partition, int epoch) => GroupFixture.GetError(_fixture.CommitOffset("g", "t", partition, 5, "a", epoch));
}
