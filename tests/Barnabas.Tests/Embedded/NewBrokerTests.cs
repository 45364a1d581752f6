using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the first requests to a new broker, whose topics and coordinators do not exist yet.</summary>
public sealed class NewBrokerTests
{
    [Fact]
    public async Task First_metadata_response_includes_the_partitions_of_an_auto_created_topic()
    {
        await using var broker = await ConfiguredBroker.Start("num.partitions=3");
        using var other = broker.Connect();

        // Two clients send the request concurrently, so one finds the creation in progress.
        foreach (var client in new[] { broker.Client, other })
        {
            client.SendMessage(CreateMetadataRequest("new", "also", "new", "no/name"), 12);
        }

        foreach (var client in new[] { broker.Client, other })
        {
            var topics = client.ReceiveMessage<MetadataResponse>(12).Topics;
            Assert.Equal(
                [("new", ErrorCode.None, 3), ("also", ErrorCode.None, 3), ("no/name", ErrorCode.InvalidTopicException, 0)],
                topics.Select(t => (t.Name!, t.ErrorCode, t.Partitions.Count))
            );
            Assert.All(topics.SelectMany(t => t.Partitions), p => Assert.Equal((ErrorCode.None, 1), (p.ErrorCode, p.LeaderId)));
            Assert.Equal(ErrorCode.None, broker.Produce("also", partition: 2).ErrorCode);
        }

        var requestWithoutCreation = CreateMetadataRequest("never");
        requestWithoutCreation.AllowAutoTopicCreation = false;
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            broker.Client.Call<MetadataResponse>(requestWithoutCreation, 12).Topics[0].ErrorCode
        );
    }

    [Fact]
    public async Task Metadata_responds_even_if_auto_creation_fails()
    {
        await using var broker = await ConfiguredBroker.Start("default.replication.factor=3");
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            broker.Client.Call<MetadataResponse>(CreateMetadataRequest("t"), 12).Topics[0].ErrorCode
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task First_returned_coordinator_accepts_commits()
    {
        for (var round = 0; round < 10; round++)
        {
            await using var broker = await EmbeddedBroker.StartAsync();
            using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, broker.Port));
            using var other = new TestClient(new IPEndPoint(IPAddress.Loopback, broker.Port));
            var find = new FindCoordinatorRequest { CoordinatorKeys = ["g"] };
            client.SendMessage(find, 6);
            other.SendMessage(find, 6);
            foreach (var current in new[] { other, client })
            {
                Assert.Equal(ErrorCode.None, current.ReceiveMessage<FindCoordinatorResponse>(6).Coordinators[0].ErrorCode);
                var commit = new OffsetCommitRequest
                {
                    GroupId = "g",
                    GenerationIdOrMemberEpoch = -1,
                    Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = 1, CommittedMetadata = "" }] }],
                };
                if (current == other)
                {
                    EmbeddedBrokerTests.CreateTopic(current, "t", partitions: 1);
                }

                Assert.Equal(ErrorCode.None, current.Call<OffsetCommitResponse>(commit, 8).Topics[0].Partitions[0].ErrorCode);
            }
        }
    }

    private static MetadataRequest CreateMetadataRequest(params string[] names) =>
        new() { Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })] };
}
