using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Streams;
using static Barnabas.Tests.Cluster.Groups.StreamsFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Runs seeded histories in which the members of a streams group join, revoke slowly, leave and return, while writes fail and the
/// coordinator fails over before or after a heartbeat is committed.
/// </summary>
public sealed class StreamsModelTests
{
    private const int Partitions = 4;

    [Fact]
    [Trait("Category", "Slow")]
    public void Each_task_has_at_most_one_owner_and_eventually_exactly_one() =>
        Assert.All(Enumerable.Range(0, 60), seed => new Scenario(seed).Run());

    /// <summary>The client-side state of a member.</summary>
    private sealed class Member(string id, string process, string? instance)
    {
        public string Id => id;

        public string Process => process;

        public string? Instance => instance;

        public int Epoch { get; set; }

        public string[] Owned { get; set; } = [];

        public string[] Assigned { get; set; } = [];
    }

    private sealed class Scenario(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly List<Member> _members = [];
        private readonly GroupFixture _fixture = new(
            new GroupConfig
            {
                Streams = new()
                {
                    InitialRebalanceDelayMs = seed % 2 * 500,
                    AssignmentIntervalMs = seed % 5 * 200,
                    StandbyReplicas = seed % 3,
                },
            }
        )
        {
            Image = ConsumerFixture.Topics(("t", Partitions), ("repartition", Partitions), ("changelog", Partitions)),
        };

        public void Run()
        {
            _fixture.CommitOffset("g", "t", 0, 7);
            for (var step = 0; step < 120; step++)
            {
                Step($"m{step}");
            }

            // These rounds outlast the sessions of the members that have stopped.
            for (var round = 0; round < 30; round++)
            {
                _fixture.Advance(3_000);
                _members.ForEach(member => member.Owned = member.Assigned);
                _members.ForEach(Heartbeat);
            }

            Assert.Equal(2 * Partitions, _members.Sum(member => member.Owned.Count(IsActive)));
            var group = Assert.IsType<StreamsGroup>(_fixture.Coordinator.Find("g"));
            Assert.All(_members, member => Assert.Equal(group.Find(member.Id)!.Assigned.Length, member.Owned.Length));
            Assert.Equal("Stable", _fixture.DescribeStreamsGroup().GroupState);
            Assert.Equal(7, _fixture.Fetch("g", "t", 0).CommittedOffset);
        }

        private static bool IsActive(string task) => task[0] != 's';

        private void Step(string newId)
        {
            if (_members.Count == 0 || (_members.Count < 5 && _random.Next(10) == 0))
            {
                _members.Add(new Member(newId, $"{_random.Next(3)}", _random.Next(2) == 0 ? newId : null));
            }

            var member = _members[_random.Next(_members.Count)];
            member.Owned = _random.Next(2) == 0 ? member.Assigned : member.Owned;
            switch (_random.Next(14))
            {
                case 0 when _members.Count > 1:
                    _members.Remove(member);
                    _fixture.StreamsHeartbeat(CreateHeartbeat(member.Id, -1));
                    break;
                case 1 when member.Instance is not null:
                    _members[_members.IndexOf(member)] = new Member($"{newId}r", member.Process, member.Instance);
                    _fixture.StreamsHeartbeat(CreateHeartbeat(member.Id, -2, instance: member.Instance));
                    break;
                case 2:
                    _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
                    Heartbeat(member);
                    _fixture.Log.Fails = null;
                    break;
                case 3 or 4:
                    FailOverWithoutResponding(member, isCommitted: _random.Next(3) > 0);
                    break;
                case 5 or 6:
                    _fixture.Advance(_random.Next(2_000));
                    break;
                default:
                    Heartbeat(member);
                    break;
            }
        }

        private void FailOverWithoutResponding(Member member, bool isCommitted)
        {
            var (records, start) = (_fixture.Log.Records, _fixture.Log.Records.Count);
            Send(member);
            _fixture.Unload(ErrorCode.NotCoordinator);
            records.RemoveRange(start, isCommitted ? 0 : records.Count - start);
            _fixture.Load();
        }

        private StreamsHeartbeatResult Send(Member member) =>
            _fixture.StreamsHeartbeat(
                member.Epoch == 0
                    ? CreateJoin(member.Id, member.Process, member.Instance)
                    : CreateHeartbeat(member.Id, member.Epoch, string.Join(' ', member.Owned), member.Instance)
            );

        private void Heartbeat(Member member)
        {
            var response = Send(member).Response;
            switch (response.ErrorCode)
            {
                case ErrorCode.None:
                    // New tasks are owned immediately, but revoked ones are released later.
                    member.Assigned = response.FormatTasks()?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? member.Assigned;
                    (member.Epoch, member.Owned) = (response.MemberEpoch, [.. member.Owned.Union(member.Assigned)]);
                    break;
                case ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId:
                    (member.Epoch, member.Owned, member.Assigned) = (0, [], []);
                    break;
                default:
                    Assert.Contains(response.ErrorCode, (ErrorCode[])[ErrorCode.CoordinatorNotAvailable, ErrorCode.UnreleasedInstanceId]);
                    break;
            }

            // A member that the coordinator has removed is fenced, so it does not count as an owner.
            var owners = _members.FindAll(each => (_fixture.Coordinator.Find("g") as StreamsGroup)?.Find(each.Id) is not null);
            Assert.Distinct(owners.SelectMany(each => each.Owned.Where(IsActive)));
            Assert.Distinct(owners.SelectMany(each => each.Owned.Select(task => (each.Process, task.TrimStart('s'))).Distinct()));
        }
    }
}
