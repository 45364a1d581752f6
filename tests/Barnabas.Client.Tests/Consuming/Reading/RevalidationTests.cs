using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests the check of a position during a leader change. A second proxy port of the broker poses as the new leader.</summary>
[Collection(BrokersCollection.Name)]
public sealed class RevalidationTests(BrokersFixture brokers)
{
    private const int NewLeaderId = 99;

    private readonly TaskCompletionSource _oldLeaderFetch = new(),
        _newLeaderFetch = new(),
        _lookup = new(),
        _lookupRelease = new();

    [Fact]
    public async Task Records_that_arrive_while_the_position_is_checked_are_delivered_once()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas, partitions: 2));
        WrittenRecords.Write(port, topic, 0, "a", "b");
        WrittenRecords.Write(port, topic, 1, "other");
        using ProtocolProxy oldLeader = new(port),
            newLeader = new(port);
        oldLeader.Intercept = exchange => Intercept(exchange, isOldLeader: true, oldLeader.Port, newLeader.Port);
        newLeader.Intercept = exchange => Intercept(exchange, isOldLeader: false, oldLeader.Port, newLeader.Port);
        await using var consumer = Consumers.Create(oldLeader.Port, configure: options => options.MaxMetadataAgeMs = 20);
        consumer.Assign(new(topic, 0), new(topic, 1));
        await using var reader = new Reader(consumer);

        // The other partition's record is the last one in the new leader's response.
        Polling.Until(() => reader.Handled.Contains("other"));
        _lookupRelease.SetResult();
        WrittenRecords.Write(port, topic, 0, "c");
        Polling.Until(() => reader.Handled.Contains("c"));
        Assert.Equal(["a", "b", "c"], reader.Handled.Where(value => value != "other"));
    }

    private void Intercept(ProxyExchange exchange, bool isOldLeader, int oldPort, int newPort)
    {
        switch (exchange.Api)
        {
            case ApiKey.Metadata:
                exchange.EditResponse<MetadataResponse>(response =>
                {
                    response.Brokers[0].Port = oldPort;
                    response.Brokers.Add(
                        new()
                        {
                            NodeId = NewLeaderId,
                            Host = "127.0.0.1",
                            Port = newPort,
                        }
                    );
                    if (_oldLeaderFetch.Task.IsCompleted)
                    {
                        response.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.LeaderId = NewLeaderId));
                    }
                });
                break;
            case ApiKey.Fetch when isOldLeader && _oldLeaderFetch.TrySetResult():
                _newLeaderFetch.Task.Wait(Polling.Limit);
                exchange.EditResponse<FetchResponse>(response =>
                    response.Responses[0].Partitions = [new() { ErrorCode = ErrorCode.OffsetOutOfRange, Records = [] }]
                );
                break;
            case ApiKey.Fetch when !isOldLeader && _newLeaderFetch.TrySetResult():
                _lookup.Task.Wait(Polling.Limit);
                break;
            case ApiKey.ListOffsets when !isOldLeader && _lookup.TrySetResult():
                _lookupRelease.Task.Wait(Polling.Limit);
                break;
        }
    }
}
