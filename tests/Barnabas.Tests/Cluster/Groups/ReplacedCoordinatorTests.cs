using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.LogManagement.Moves;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks a coordinator whose replica is moved or rewound within one leader epoch.</summary>
public sealed class ReplacedCoordinatorTests : IDisposable
{
    private readonly MovesFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Theory, InlineData(false), InlineData(true)]
    public void Open_requests_fail_and_only_what_was_written_is_loaded_again(bool isRewound)
    {
        _fixture.Publish(Records.Change(_fixture.CreateTopic("t"), 0, change => change.Leader = 1));
        _fixture.Pump();
        var first = Attach();
        var open = Join(first, "written");
        Assert.Null(open.Value?.ErrorCode);
        if (isRewound)
        {
            _fixture.Disk.IsFull = true;
            Assert.Equal(ErrorCode.NotCoordinator, Join(first, "unwritten").Result.ErrorCode);
            _fixture.Disk.IsFull = false;
        }
        else
        {
            _fixture.RequestMove(_fixture.B);
        }

        _fixture.Advance(1_000);
        Assert.Equal(ErrorCode.NotCoordinator, open.Result.ErrorCode);
        Assert.Equal("written", (isRewound ? first : Attach()).Host.StateMachine.Groups.Single().Id);

        // After a rewind, the same coordinator accepts the member, which then waits for the rebalance.
        Assert.Equal(isRewound ? null : ErrorCode.NotCoordinator, Join(first, "late").Value?.ErrorCode);
    }

    private PartitionStateMachine<GroupCoordinator, GroupRecord> Attach()
    {
        var replica = _fixture.Find()!;
        var coordinator = new GroupCoordinator(new GroupConfig(), replica.Shard.Loop, new Randomness(1));
        var stateMachine = new PartitionStateMachine<GroupCoordinator, GroupRecord>(
            replica,
            coordinator,
            new GroupRecordCodec(),
            new StateMachineErrors(ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress, ErrorCode.CoordinatorNotAvailable),
            new Loop("loads", _fixture.Host, _fixture.Host),
            _fixture.Reports.Add
        );
        coordinator.Attach(operation => stateMachine.Host.Submit(operation, _fixture.Host.WallMs));
        MovesFixture.OnShard(replica, () => replica.Attach(stateMachine));
        _fixture.Pump();
        return stateMachine;
    }

    private Awaited<JoinGroupResponse> Join(PartitionStateMachine<GroupCoordinator, GroupRecord> stateMachine, string group)
    {
        var reply = new Awaited<JoinGroupResponse>();
        var operation = new JoinGroupOperation(GroupFixture.Request(group), new GroupCaller("cl", "/127.0.0.1", 3), reply.Set);
        stateMachine.Loop.Post(new ActionTask(() => stateMachine.Host.Submit(operation, _fixture.Host.WallMs)));
        _fixture.Pump();
        return reply;
    }
}
