using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Runs seeded histories in which members join, commit, go silent, return and are fenced, while the coordinator fails over. The invariants
/// are checked after every step.
/// </summary>
public sealed class GroupModelTests
{
    private const int Partitions = 6;

    [Theory]
    [InlineData(0, 40)]
    [InlineData(1000, 40)]
    [InlineData(2000, 40)]
    [Trait("Category", "Slow")]
    public void Partitions_have_one_owner_and_offsets_never_decrease(int first, int seeds)
    {
        var (commits, generations) = (0, 0);
        for (var seed = first; seed < first + seeds; seed++)
        {
            try
            {
                var scenario = new Scenario((ulong)seed);
                scenario.Run(400);
                commits += scenario.Commits;
                generations += scenario.Generation;
            }
            catch (Exception e)
            {
                throw new Xunit.Sdk.XunitException($"seed {seed}: {e}");
            }
        }

        // Individual seeds vary, but together they must make progress.
        Assert.True(commits > seeds * 20 && generations > seeds * 5, $"{commits} commits in {generations} generations");
    }

    /// <summary>The client-side state of a consumer.</summary>
    private sealed class Consumer(string? instance)
    {
        public string? Instance { get; } = instance;

        public string Id { get; set; } = "";

        public int Generation { get; set; } = -1;

        public HashSet<int> Owned { get; } = [];

        public Awaited<JoinGroupResponse>? Joining { get; set; }

        public Awaited<SyncGroupResponse>? Syncing { get; set; }

        public bool IsAlive { get; set; } = true;

        public void Reset()
        {
            Id = "";
            Generation = -1;
            Owned.Clear();
            Joining = null;
            Syncing = null;
        }
    }

    private sealed class Scenario(ulong seed)
    {
        private readonly Randomness _random = new(seed);
        private readonly GroupFixture _fixture = new(
            new GroupConfig
            {
                InitialRebalanceDelayMs = (int)(seed % 3) * 500,
                MinSessionTimeoutMs = 1_000,
                MaxGroupSize = 6,
            },
            seed: seed
        );

        private readonly List<Consumer> _consumers = [];
        private readonly long[] _committed = new long[Partitions];
        private readonly long[] _acknowledged = new long[Partitions];

        public int Generation { get; private set; }

        public int Commits { get; private set; }

        public void Run(int steps)
        {
            for (var step = 0; step < steps; step++)
            {
                Step();
                foreach (var consumer in _consumers)
                {
                    ProcessResponses(consumer);
                }

                AssertInvariants();
                if (step % 20 == 19)
                {
                    AssertReplayMatches();
                }
            }
        }

        private void Step()
        {
            var consumer = _consumers.Count == 0 ? null : _consumers[_random.Next(_consumers.Count)];
            switch (_random.Next(12))
            {
                case 0 when _consumers.Count(c => c.IsAlive) < 7:
                    _consumers.Add(new Consumer(_random.Chance(0.4) ? "i" + _random.Next(3) : null));
                    break;
                case 1:
                    _fixture.Advance(_random.Next(2_500));
                    break;
                case 2 when _random.Chance(0.3) && consumer is { Id.Length: > 0 }:
                    _fixture.Leave("g", (consumer.Id, consumer.Instance));
                    consumer.Reset();
                    break;
                case 3 when _random.Chance(0.2) && consumer is not null:
                    consumer.IsAlive = false;
                    consumer.Reset();
                    _consumers.Remove(consumer);
                    break;
                case 4 when _random.Chance(0.15):
                    _fixture.Unload(ErrorCode.NotCoordinator);
                    _fixture.Load();
                    break;
                case 5 when _random.Chance(0.3):
                    _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
                    Act(consumer);
                    _fixture.Log.Fails = null;
                    break;
                default:
                    Act(consumer);
                    break;
            }
        }

        private void Act(Consumer? consumer)
        {
            if (consumer is null or { Joining: not null } or { Syncing: not null })
            {
                return;
            }

            if (consumer.Generation < 0)
            {
                consumer.Owned.Clear();
                var metadata = Encoding.UTF8.GetBytes(_random.Chance(0.1) ? "changed" : "same");
                var request = Request(
                    "g",
                    consumer.Id,
                    consumer.Instance,
                    sessionMs: 5_000,
                    rebalanceMs: 6_000,
                    protocols: ("range", metadata)
                );
                consumer.Joining = _fixture.Join(request, version: (short)(_random.Chance(0.2) ? 5 : 9));
            }
            else if (_random.Chance(0.5))
            {
                Commit(consumer);
            }
            else
            {
                HandleError(consumer, _fixture.Heartbeat("g", consumer.Id, consumer.Generation, consumer.Instance));
            }
        }

        private void Commit(Consumer consumer)
        {
            foreach (var partition in consumer.Owned)
            {
                _committed[partition]++;
                var error = GetError(
                    _fixture.CommitOffset(
                        "g",
                        "t",
                        partition,
                        _committed[partition],
                        consumer.Id,
                        consumer.Generation,
                        instance: consumer.Instance
                    )
                );
                if (error == ErrorCode.None)
                {
                    Commits++;
                    Assert.True(_committed[partition] > _acknowledged[partition]);
                    _acknowledged[partition] = _committed[partition];
                }
                else
                {
                    _committed[partition] = _acknowledged[partition];
                    HandleError(consumer, error);
                    return;
                }
            }
        }

        private void ProcessResponses(Consumer consumer)
        {
            if (consumer.Joining is { HasValue: true } joining)
            {
                consumer.Joining = null;
                OnJoined(consumer, joining.Result);
            }

            if (consumer.Syncing is { HasValue: true } syncing)
            {
                consumer.Syncing = null;
                if (syncing.Result.ErrorCode != ErrorCode.None)
                {
                    HandleError(consumer, syncing.Result.ErrorCode);
                    return;
                }

                foreach (var partition in syncing.Result.Assignment)
                {
                    consumer.Owned.Add(partition);
                }
            }
        }

        private void OnJoined(Consumer consumer, JoinGroupResponse joined)
        {
            if (joined.ErrorCode == ErrorCode.MemberIdRequired)
            {
                consumer.Id = joined.MemberId;
                return;
            }

            if (joined.ErrorCode != ErrorCode.None)
            {
                HandleError(consumer, joined.ErrorCode);
                return;
            }

            Generation = Math.Max(Generation, joined.GenerationId);
            consumer.Id = joined.MemberId;
            consumer.Generation = joined.GenerationId;
            var request = new SyncGroupRequest
            {
                GroupId = "g",
                GenerationId = joined.GenerationId,
                MemberId = joined.MemberId,
                GroupInstanceId = consumer.Instance,
            };
            if (joined.Members.Count > 0 && !joined.SkipAssignment)
            {
                Assert.Equal(joined.Leader, joined.MemberId);
                for (var i = 0; i < joined.Members.Count; i++)
                {
                    var share = Enumerable.Range(0, Partitions).Where(p => p % joined.Members.Count == i).Select(p => (byte)p).ToArray();
                    request.Assignments.Add(
                        new SyncGroupRequest.SyncGroupRequestAssignment { MemberId = joined.Members[i].MemberId, Assignment = share }
                    );
                }
            }

            consumer.Syncing = _fixture.Sync(request);
        }

        // Like a client library, the consumer rejoins with its member ID or as a new member.
        private static void HandleError(Consumer consumer, ErrorCode error)
        {
            switch (error)
            {
                case ErrorCode.None or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator:
                    break;
                case ErrorCode.RebalanceInProgress:
                    consumer.Generation = -1;
                    break;
                case ErrorCode.IllegalGeneration:
                    consumer.Generation = -1;
                    consumer.Owned.Clear();
                    break;
                default:
                    consumer.Reset();
                    break;
            }
        }

        private void AssertInvariants()
        {
            // Each partition has at most one owner among the members whose commits the coordinator would accept.
            var owned = _consumers
                .Where(c => c.Generation >= 0 && c.Syncing is null && c.Owned.Count > 0 && CanCommit(c))
                .SelectMany(c => c.Owned)
                .ToList();
            Assert.Equal(owned.Distinct().Count(), owned.Count);
            for (var partition = 0; partition < Partitions; partition++)
            {
                var fetched = _fixture.Fetch("g", "t", partition).CommittedOffset;
                Assert.Equal(_acknowledged[partition] == 0 ? -1 : _acknowledged[partition], fetched);
            }
        }

        private bool CanCommit(Consumer consumer)
        {
            var described = _fixture.Describe("g");
            var group = _fixture.Coordinator.FindClassic("g")!;
            return described.GroupState == "Stable"
                && group.Generation == consumer.Generation
                && group.Find(consumer.Id) is { } member
                && member.InstanceId == consumer.Instance;
        }

        private void AssertReplayMatches()
        {
            var log = GroupFixture.NewLog();
            log.Records.AddRange(_fixture.Log.Records);
            log.HighWatermark = log.EndOffset;
            var copy = new GroupFixture(log: log);
            Assert.Equal(FormatReplicatedState(_fixture.Coordinator), FormatReplicatedState(copy.Coordinator));
        }

        // Formats the replicated state.
        private static string FormatReplicatedState(GroupCoordinator coordinator)
        {
            var text = new StringBuilder();
            foreach (var group in coordinator.Groups.OrderBy(g => g.Id, StringComparer.Ordinal))
            {
                var recorded = coordinator.FindClassic(group.Id)!.Recorded;
                text.Append(group.Id).Append(recorded is null ? "-" : Convert.ToHexString(MessageCodec.Encode(recorded, 3))).Append('\n');
                foreach (var (topic, partitions) in coordinator.Offsets.Find(group.Id)?.Topics ?? [])
                {
                    foreach (var (partition, stored) in partitions)
                    {
                        text.Append(topic).Append(partition).Append(stored).Append('\n');
                    }
                }
            }

            return text.ToString();
        }
    }
}
