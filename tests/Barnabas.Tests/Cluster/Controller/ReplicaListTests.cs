using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests requests with replica lists. The recording has the error codes that Kafka returned.</summary>
public sealed class ReplicaListTests
{
    [Fact]
    public void Error_codes_match_the_recording()
    {
        using var fixture = new QuorumFixture().Format().Start();
        fixture.Register();
        fixture.Create("g");
        Register(fixture, 2);
        fixture.SendHeartbeat(Register(fixture, 3), heartbeat => heartbeat.BrokerId = 3);
        var lines = File.ReadLines(Checkout.At("tests/Barnabas.Tests/Cluster/Controller/kafka-4.3.1.replica-lists.txt"));
        Assert.All(lines.Where(line => line[0] != '#').Select(line => line.Split(' ')), words =>
            Assert.Equal((ErrorCode)short.Parse(words[0]), Send(fixture, words))
        );
    }

    [Fact]
    public void New_controller_removes_a_replica_only_after_a_complete_report_of_a_remaining_one()
    {
        using var fixture = new QuorumFixture().Format().Start();
        fixture.Register();
        var epoch = Register(fixture, 2);
        fixture.SendHeartbeat(epoch, heartbeat => heartbeat.BrokerId = 2);
        var request = QuorumFixture.CreateTopicRequest("g");
        request.Topics[0].ReplicationFactor = 2;
        fixture.Send<CreateTopicsResponse>(request);
        fixture.Stop();
        fixture.Start();

        Assert.Equal(ErrorCode.None, Send(fixture, ["", "reassign", "0:2"]));
        fixture.SendHeartbeat(epoch, heartbeat => (heartbeat.BrokerId, heartbeat.IsDamageIncomplete) = (2, true));
        fixture.Host.Advance(5_000);
        Assert.Equal([2, 1], fixture.Image.Topics.Find("g")!.Partitions[0].Replicas);
        fixture.SendHeartbeat(epoch, heartbeat => heartbeat.BrokerId = 2);
        fixture.Host.Advance(5_000);
        Assert.Equal([2], fixture.Image.Topics.Find("g")!.Partitions[0].Replicas);
    }

    [Fact]
    public void Waiting_reassignment_completes_although_only_the_local_broker_runs()
    {
        using var fixture = new QuorumFixture().Format().Start();
        var epoch = fixture.Register();
        fixture.SendHeartbeat(Register(fixture, 2), heartbeat => heartbeat.BrokerId = 2);
        var request = QuorumFixture.CreateTopicRequest("g");
        request.Topics[0].ReplicationFactor = 2;
        fixture.Send<CreateTopicsResponse>(request);
        fixture.SendHeartbeat(epoch, heartbeat => heartbeat.IsDamageIncomplete = true);
        Assert.Equal(ErrorCode.None, Send(fixture, ["", "reassign", "0:1"]));
        for (var second = 0; second < 30; second++)
        {
            fixture.Host.Advance(1_000);
        }

        Assert.Equal([1, 2], fixture.Image.Topics.Find("g")!.Partitions[0].Replicas);
        fixture.SendHeartbeat(epoch);
        fixture.Host.Advance(5_000);
        Assert.Equal([1], fixture.Image.Topics.Find("g")!.Partitions[0].Replicas);
    }

    private static long Register(QuorumFixture fixture, int id)
    {
        var request = fixture.CreateRegistration();
        (request.BrokerId, request.IncarnationId, request.LogDirs) = (id, new Uuid(7, (uint)id), [new Uuid(8, (uint)id)]);
        return fixture.Send<BrokerRegistrationResponse>(request).BrokerEpoch;
    }

    private static ErrorCode Send(QuorumFixture fixture, string[] words)
    {
        var lists = words
            .Where(word => word.Contains(':'))
            .Select(word => word.Split([':', ','], StringSplitOptions.RemoveEmptyEntries).Select(int.Parse).ToList())
            .ToList();
        if (words[1] == "create")
        {
            var topic = new CreateTopicsRequest.CreatableTopic
            {
                Name = "v",
                NumPartitions = int.Parse(words[2]),
                ReplicationFactor = short.Parse(words[3]),
            };
            lists.ForEach(list => topic.Assignments.Add(new() { PartitionIndex = list[0], BrokerIds = list[1..] }));
            return fixture
                .Send<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic], ValidateOnly = true })
                .Topics[0]
                .ErrorCode;
        }

        if (words[1] == "grow")
        {
            var topic = new CreatePartitionsRequest.CreatePartitionsTopic
            {
                Name = "g",
                Count = int.Parse(words[2]),
                Assignments = [],
            };
            lists.ForEach(list => topic.Assignments.Add(new() { BrokerIds = list[1..] }));
            return fixture
                .Send<CreatePartitionsResponse>(new CreatePartitionsRequest { Topics = [topic], ValidateOnly = true })
                .Results[0]
                .ErrorCode;
        }

        var request = new AlterPartitionReassignmentsRequest
        {
            Topics = [new() { Name = "g", Partitions = [new() { Replicas = lists[0][1..] }] }],
        };
        return fixture.Send<AlterPartitionReassignmentsResponse>(request).Responses[0].Partitions[0].ErrorCode;
    }
}
