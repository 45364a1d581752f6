using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests that Fetch returns Kafka's error codes for a topic that was deleted and recreated with the same name.</summary>
public sealed class RecreatedTopicTests
{
    [Theory, InlineData(13), InlineData(17)]
    public async Task Session_by_topic_id_detects_a_recreated_topic(short version)
    {
        await using var broker = await ConfiguredBroker.Start("");
        var client = broker.Client;
        var old = broker.Create("t");
        broker.Produce("t");
        var opened = Fetch(client, version, old, sessionEpoch: 0);
        Assert.Equal(ErrorCode.None, Error(opened));
        Delete(client);
        var epoch = 1;
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, WaitForDeletionError(client, version, old, opened.SessionId, ref epoch));
        Assert.Equal(ErrorCode.UnknownTopicId, Error(Fetch(client, version, old)));
        Assert.Equal(ErrorCode.UnknownTopicId, Error(Fetch(client, version, Uuid.Zero)));

        var recreated = broker.Create("t");
        broker.Produce("t");
        Assert.Equal(ErrorCode.InconsistentTopicId, Error(Fetch(client, version, old, epoch, opened.SessionId)));
        Assert.Equal(ErrorCode.InconsistentTopicId, Error(Fetch(client, version, null, epoch + 1, opened.SessionId)));
        Assert.Equal(ErrorCode.UnknownTopicId, Error(Fetch(client, version, old)));
        Assert.Equal(ErrorCode.None, Error(Fetch(client, version, recreated)));

        // A missing partition of an existing topic is not reported as an unknown topic ID.
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Error(Fetch(client, version, recreated, partition: 5)));
    }

    [Fact]
    public async Task Session_by_topic_name_continues_with_the_recreated_topic()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        broker.Produce("t");
        var opened = Fetch(broker.Client, 12, Uuid.Zero, sessionEpoch: 0);
        Delete(broker.Client);
        var epoch = 1;
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, WaitForDeletionError(broker.Client, 12, null, opened.SessionId, ref epoch));
        broker.Create("t");
        broker.Produce("t");
        var response = Fetch(broker.Client, 12, null, epoch, opened.SessionId);
        Assert.Equal(ErrorCode.None, Error(response));
        Assert.NotEmpty(response.Responses[0].Partitions[0].Records!);
    }

    private static ErrorCode Error(FetchResponse response)
    {
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Responses[0].Partitions[0].ErrorCode;
    }

    /// <summary>
    /// Returns the error that a session receives for a deleted topic. The session keeps the partition until its owner retires it, one turn
    /// after other requests stop finding it. Until then, the response is empty.
    /// </summary>
    private static ErrorCode WaitForDeletionError(TestClient client, short version, Uuid? topic, int sessionId, ref int epoch)
    {
        var next = epoch;
        var error = Barnabas.Shared.Polling.Retry(
            () =>
                Fetch(client, version, topic, next++, sessionId).Responses is [var topicResponse]
                    ? topicResponse.Partitions[0].ErrorCode
                    : ErrorCode.None,
            error => error == ErrorCode.None
        );
        epoch = next;
        return error;
    }

    private static FetchResponse Fetch(
        TestClient client,
        short version,
        Uuid? topic,
        int sessionEpoch = -1,
        int sessionId = 0,
        int partition = 0
    )
    {
        var request = PartitionServer.Fetch(0, (partition, 0));
        (request.SessionId, request.SessionEpoch) = (sessionId, sessionEpoch);
        if (topic is { } id)
        {
            request.Topics[0].TopicId = id;
        }
        else
        {
            request.Topics.Clear();
        }

        return client.Call<FetchResponse>(request, version);
    }

    private static void Delete(TestClient client)
    {
        var request = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "t" }] };
        Assert.Equal(ErrorCode.None, client.Call<DeleteTopicsResponse>(request, 6).Responses[0].ErrorCode);

        // The response is sent at the commit, before the partition's owner has applied the deletion.
        Barnabas.Shared.Polling.Retry(
            () => Error(client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 0)), 12)),
            error => error != ErrorCode.UnknownTopicOrPartition
        );
    }
}
