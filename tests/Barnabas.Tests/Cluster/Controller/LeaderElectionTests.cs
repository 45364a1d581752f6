using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>
/// Replays broker events, and compares the elections with those of Apache Kafka 4.3.1. Each file has a line per event, followed by the
/// partitions that the event changed.
/// </summary>
public sealed class LeaderElectionTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public LeaderElectionTests() => _brokers = new SimulatedBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Theory]
    [
        InlineData("in-sync", 0),
        InlineData("eligible", 1),
        InlineData("minimum", 1),
        InlineData("unclean-in-sync", 0),
        InlineData("unclean-eligible", 1)
    ]
    public void Elections_match_Kafka(string events, short eligibleLevel)
    {
        _fixture.SetEligibleLeaderReplicas(eligibleLevel > 0);

        for (var id = 1; id <= 3; id++)
        {
            Register(id, isClean: false);
            SendHeartbeat(id);
        }

        var lines = File.ReadAllLines(Checkout.At($"tests/Barnabas.Tests/Cluster/Controller/kafka-4.3.1.{events}.elections"));
        for (var i = 0; i < lines.Length; )
        {
            var before = _fixture.Image;
            var cause = lines[i++];
            Replay(cause.Split(' '));
            var expected = lines.Skip(i).TakeWhile(line => line[0] == ' ').ToList();
            i += expected.Count;
            Assert.Equal([$"{i}: {cause}", .. expected], [$"{i}: {cause}", .. DescribeChanges(before, _fixture.Image)]);
        }
    }

    [Theory]
    [InlineData(11, 1), InlineData(12, 0)]
    public void ISR_shrink_bumps_the_leader_epoch_before_metadata_version_3_6(short metadataVersion, int leaderEpoch)
    {
        Register(1, isClean: false);
        Register(2, isClean: false);
        SendHeartbeat(1);
        SendHeartbeat(2);
        Create("t", "-", ["1,2"]);
        _fixture.Change((_, decision) => decision.Add(ImageRecords.CreateFeatureLevel(MetadataVersion.FeatureName, metadataVersion)));
        SendHeartbeat(2, wantsFence: true);
        var partition = _fixture.Image.Topics.Find("t")!.Partitions[0];
        Assert.Equal((1, 1, leaderEpoch), (partition.Leader, Assert.Single(partition.Isr), partition.LeaderEpoch));
    }

    private static IEnumerable<string> DescribeChanges(MetadataImage before, MetadataImage after) =>
        from topic in after.Topics.All
        where before.Topics.Find(topic.Id) is not null
        from index in Enumerable.Range(0, topic.Partitions.Length)
        let partition = topic.Partitions[index]
        where !ReferenceEquals(partition, before.Topics.Find(topic.Id)!.Partitions[index])
        select $"  {topic.Name}-{index} leader {partition.Leader} isr {Format(partition.Isr)} eligible "
            + $"{Format(partition.EligibleLeaderReplicas)} known "
            + $"{Format(partition.LastKnownElr)}{(partition.IsRecovering ? " recovering" : "")}";

    private static string Format(IReadOnlyCollection<int> ids) => ids.Count == 0 ? "-" : string.Join(',', ids);

    private static List<int> ParseIds(string text) => [.. text.Split(',').Select(id => int.Parse(id, CultureInfo.InvariantCulture))];

    private void Replay(string[] words)
    {
        switch (words[0])
        {
            case "create":
                Create(words[1], words[2], words[3..]);
                break;
            case "isr":
                _brokers.AlterIsr(words[1].Split('-')[0], ParseIds(words[1].Split('-')[1])[0], ParseIds(words[2]));
                break;
            case "leader":
                Change(words[1], new PartitionChangeRecord { Leader = ParseIds(words[2])[0] });
                break;
            case "unclean":
                _fixture.Send<IncrementalAlterConfigsResponse>(
                    new IncrementalAlterConfigsRequest
                    {
                        Resources =
                        [
                            new()
                            {
                                ResourceType = (sbyte)(words[1] == "*" ? 4 : 2),
                                ResourceName = words[1] == "*" ? "" : words[1],
                                Configs = [new() { Name = "unclean.leader.election.enable", Value = words[2] }],
                            },
                        ],
                    }
                );
                break;
            case "elect":
                Elect(words[1], words[2], string.Join(' ', words[4..]));
                break;
            case "register":
                Register(ParseIds(words[1])[0], words[2] == "clean");
                break;
            case "unregister":
                _fixture.Send<UnregisterBrokerResponse>(new UnregisterBrokerRequest { BrokerId = ParseIds(words[1])[0] });
                break;
            default:
                SendHeartbeat(ParseIds(words[1])[0], wantsFence: words[0] == "fence", wantsShutDown: words[0] == "shutdown");
                break;
        }
    }

    // The line ends with the top-level error code and the error code of each partition.
    private void Elect(string type, string partition, string expected)
    {
        var response = _fixture.Send<ElectLeadersResponse>(
            new ElectLeadersRequest
            {
                ElectionType = (sbyte)(type == "preferred" ? 0 : 1),
                TopicPartitions =
                    partition == "*" ? null : [new() { Topic = partition.Split('-')[0], Partitions = ParseIds(partition.Split('-')[1]) }],
            }
        );
        var results = response.ReplicaElectionResults.SelectMany(topic =>
            topic.PartitionResult.Select(result => $"{topic.Topic}-{result.PartitionId}:{(short)result.ErrorCode}")
        );
        Assert.Equal(
            expected.Split(' ').Order(),
            [.. results.Append(((short)response.ErrorCode).ToString(CultureInfo.InvariantCulture)).Order()]
        );
    }

    private void Create(string name, string minInsync, string[] partitions)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. partitions.Select(
                    (ids, i) => new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = ParseIds(ids) }
                ),
            ],
            Configs = minInsync == "-" ? [] : [new() { Name = "min.insync.replicas", Value = minInsync }],
        };
        var response = _fixture.Send<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] });
        Assert.Equal(ErrorCode.None, response.Topics[0].ErrorCode);
    }

    private void Change(string partition, PartitionChangeRecord change)
    {
        (change.TopicId, change.PartitionId) = (
            _fixture.Image.Topics.Find(partition.Split('-')[0])!.Id,
            ParseIds(partition.Split('-')[1])[0]
        );
        _fixture.Change((_, decision) => decision.Add(new MetadataRecord(PartitionChangeRecord.RecordType, 2, change)));
    }

    // The other brokers keep sending heartbeats until the session of the previous incarnation expires.
    private void Register(int id, bool isClean)
    {
        _brokers.AdvanceSeconds(
            10,
            [.. _fixture.Image.Brokers.Values.Where(broker => !broker.IsFenced && broker.Id != id).Select(broker => broker.Id)]
        );
        Assert.Equal(ErrorCode.None, _brokers.Register(_brokers.CreateRegistration(id, isClean)));
    }

    private void SendHeartbeat(int id, bool wantsFence = false, bool wantsShutDown = false) =>
        _brokers.SendHeartbeat(id, heartbeat => (heartbeat.WantFence, heartbeat.WantShutDown) = (wantsFence, wantsShutDown));
}
