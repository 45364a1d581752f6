using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Runs seeded histories in which members join, revoke slowly, resubscribe, go silent and return, while topics change and the coordinator
/// fails over. After every step, replaying the log must reproduce the live state.
/// </summary>
public sealed class ConsumerModelTests
{
    private static readonly string[] Names = ["a", "bb", "ccc", "dddd"];

    [Theory]
    [InlineData(0, 25)]
    [InlineData(1000, 25)]
    [Trait("Category", "Slow")]
    public void Replaying_the_log_gives_the_live_state_and_partitions_have_one_owner(int first, int seeds)
    {
        var epochs = 0;
        for (var seed = first; seed < first + seeds; seed++)
        {
            try
            {
                var scenario = new Scenario((ulong)seed);
                scenario.Run(150);
                epochs += scenario.Epoch;
            }
            catch (Exception e)
            {
                throw new Xunit.Sdk.XunitException($"seed {seed}: {e}");
            }
        }

        // Individual seeds vary, but together they must make progress.
        Assert.True(epochs > seeds * 10, $"{epochs} epochs");
    }

    /// <summary>The client-side state of a consumer.</summary>
    private sealed class Consumer(string id, string? instance)
    {
        public string Id { get; } = id;

        public string? Instance { get; } = instance;

        public int Epoch { get; set; }

        public HashSet<TopicIdPartition> Owned { get; } = [];

        public HashSet<TopicIdPartition>? PendingAssignment { get; set; }

        public List<string> Topics { get; set; } = [];

        public string? Pattern { get; set; }
    }

    private sealed class Scenario(ulong seed)
    {
        private readonly Randomness _random = new(seed);
        private readonly List<Consumer> _consumers = [];
        private readonly GroupFixture _fixture = new(
            new GroupConfig
            {
                Consumer = new ConsumerGroupConfig
                {
                    MaxGroupSize = 5,
                    SessionTimeoutMs = 6_000,
                    AssignmentIntervalMs = (int)(seed % 3) * 700,
                    Assignors = seed % 2 == 0 ? ["uniform", "range"] : ["range", "uniform"],
                },
            },
            seed: seed
        )
        {
            Image = ConsumerFixture.Topics(("a", 3), ("bb", 2)),
        };

        private int _createdCount;

        public int Epoch { get; private set; }

        public void Run(int steps)
        {
            for (var step = 0; step < steps; step++)
            {
                Step();
                AssertReplayMatches();
                AssertSingleOwners();
            }
        }

        private void Step()
        {
            var consumer = _consumers.Count == 0 ? null : _consumers[_random.Next(_consumers.Count)];
            switch (_random.Next(14))
            {
                case 0 or 1 when _consumers.Count < 6:
                    var instance = _random.Chance(0.3) ? "i" + _random.Next(2) : null;
                    _consumers.Add(
                        new Consumer($"m{_createdCount++}", instance)
                        {
                            Topics = PickTopics(),
                            Pattern = _random.Chance(0.2) ? "[ab].*" : null,
                        }
                    );
                    break;
                case 2:
                    _fixture.Advance(_random.Next(2_500));
                    break;
                case 3 when consumer is { Epoch: > 0 } && _random.Chance(0.4):
                    Leave(consumer, consumer.Instance is not null && _random.Chance(0.6) ? -2 : -1);
                    break;
                case 4 when consumer is not null && _random.Chance(0.2):
                    _consumers.Remove(consumer);
                    break;
                case 5 when _random.Chance(0.2):
                    _fixture.Unload(ErrorCode.NotCoordinator);
                    _fixture.Load();
                    break;
                case 6 when consumer is not null && _random.Chance(0.5):
                    _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
                    SendHeartbeat(consumer, isFull: false);
                    _fixture.Log.Fails = null;
                    break;
                case 7 when _random.Chance(0.5):
                    ChangeTopics();
                    break;
                case 8 when consumer is { Epoch: > 0 }:
                    consumer.Topics = PickTopics();
                    SendHeartbeat(consumer, isFull: true);
                    break;
                default:
                    if (consumer is not null)
                    {
                        SendHeartbeat(consumer, isFull: _random.Chance(0.2));
                    }

                    break;
            }
        }

        private List<string> PickTopics() => [.. Names.Where(_ => _random.Chance(0.5))];

        private void ChangeTopics()
        {
            var name = Names[_random.Next(Names.Length)];
            var partitionCount = _fixture.Image.Topics.Find(name)?.Partitions.Length ?? 0;
            _fixture.Image =
                partitionCount > 0 && _random.Chance(0.3) ? _fixture.Image.Without(name) : _fixture.Image.With(name, partitionCount + 1);
        }

        private void Leave(Consumer consumer, int epoch)
        {
            _consumers.Remove(consumer);
            var response = _fixture.ConsumerHeartbeat(
                new ConsumerGroupHeartbeatRequest
                {
                    GroupId = "g",
                    MemberId = consumer.Id,
                    InstanceId = consumer.Instance,
                    MemberEpoch = epoch,
                }
            );
            Assert.NotEqual(ErrorCode.UnknownServerError, response.ErrorCode);
        }

        private void SendHeartbeat(Consumer consumer, bool isFull)
        {
            // The consumer applies its pending assignment now or at a later heartbeat.
            if (consumer.PendingAssignment is { } pending && _random.Chance(0.6))
            {
                consumer.Owned.Clear();
                consumer.Owned.UnionWith(pending);
                consumer.PendingAssignment = null;
            }

            var joins = consumer.Epoch == 0;
            var response = _fixture.ConsumerHeartbeat(
                new ConsumerGroupHeartbeatRequest
                {
                    GroupId = "g",
                    MemberId = consumer.Id,
                    InstanceId = consumer.Instance,
                    MemberEpoch = consumer.Epoch,
                    RebalanceTimeoutMs = joins || isFull ? 4_000 : -1,
                    SubscribedTopicNames = joins || isFull ? consumer.Topics : null,
                    SubscribedTopicRegex = joins || isFull ? consumer.Pattern : null,
                    TopicPartitions =
                        joins ? []
                        : isFull || _random.Chance(0.7) ? ToTopicPartitions(consumer.Owned)
                        : null,
                }
            );
            HandleResponse(consumer, response);
        }

        private void HandleResponse(Consumer consumer, ConsumerGroupHeartbeatResponse response)
        {
            switch (response.ErrorCode)
            {
                case ErrorCode.None:
                    Assert.True(response.MemberEpoch >= consumer.Epoch);
                    consumer.Epoch = response.MemberEpoch;
                    Epoch = Math.Max(Epoch, response.MemberEpoch);
                    if (response.Assignment is { } assignment)
                    {
                        consumer.PendingAssignment =
                        [
                            .. assignment.TopicPartitions.SelectMany(t => t.Partitions.Select(p => new TopicIdPartition(t.TopicId, p))),
                        ];

                        // New partitions are owned immediately, but revoked ones are released later.
                        consumer.Owned.UnionWith(consumer.PendingAssignment);
                    }

                    break;
                case ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId or ErrorCode.GroupIdNotFound or ErrorCode.FencedInstanceId:
                    consumer.Epoch = 0;
                    consumer.Owned.Clear();
                    consumer.PendingAssignment = null;
                    break;
                case ErrorCode.UnreleasedInstanceId or ErrorCode.GroupMaxSizeReached or ErrorCode.CoordinatorNotAvailable:
                    break;
                default:
                    Assert.Fail($"{response.ErrorCode} {response.ErrorMessage}");
                    break;
            }
        }

        private static List<ConsumerGroupHeartbeatRequest.TopicPartitionsData> ToTopicPartitions(HashSet<TopicIdPartition> owned) =>
            [
                .. owned
                    .GroupBy(at => at.TopicId)
                    .Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
                    {
                        TopicId = topic.Key,
                        Partitions = [.. topic.Select(at => at.Partition)],
                    }),
            ];

        private void AssertSingleOwners()
        {
            if (_fixture.Coordinator.Find("g") is not ConsumerGroup group)
            {
                return;
            }

            // Only consumers whose epoch the coordinator still accepts count as owners.
            var owned = _consumers.Where(c => c.Epoch > 0 && group.Find(c.Id)?.Epoch == c.Epoch).SelectMany(c => c.Owned).ToList();
            Assert.Equal(owned.Distinct().Count(), owned.Count);
            var held = group.Members.SelectMany(m => m.Assigned.Concat(m.Revoking)).Select(h => h.Partition).ToList();
            Assert.Equal(held.Distinct().Count(), held.Count);
        }

        private void AssertReplayMatches()
        {
            var log = GroupFixture.NewLog();
            log.Records.AddRange(_fixture.Log.Records);
            log.HighWatermark = log.EndOffset;
            var copy = new GroupFixture(log: log);
            Assert.Equal(_fixture.Coordinator.FormatReplicatedState(), copy.Coordinator.FormatReplicatedState());
        }
    }
}
