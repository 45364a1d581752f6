using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests the connection on which a broker forwards the requests of its clients to the controller.</summary>
[Trait("Category", "Slow")]
public sealed class ForwardingTests : IAsyncDisposable
{
    private readonly List<(TestNode Node, FaultyDisk Disk, RequestFaults Faults)> _nodes = [];

    public async ValueTask DisposeAsync()
    {
        _nodes.ForEach(each => each.Faults.Clear());
        foreach (var (node, _, _) in Enumerable.Reverse(_nodes))
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Request_is_executed_once_although_heartbeats_and_another_request_time_out()
    {
        await StartAsync(voters: 1, nodes: 2);
        var (disk, broker) = (_nodes[0].Disk, _nodes[1].Node);
        broker.CreateTopic("orders");
        TaskCompletionSource stalled = new(TaskCreationOptions.RunContinuationsAsynchronously),
            resumed = new();
        disk.Before = (call, path) =>
        {
            if (
                call == "sync"
                && path.Contains("__cluster_metadata")
                && path.EndsWith(".log", StringComparison.Ordinal)
                && stalled.TrySetResult()
            )
            {
                resumed.Task.Wait(Polling.Limit);
            }
        };

        var deletion = DeleteAsync(broker, "orders");
        await stalled.Task.WaitAsync(Polling.Limit);
        var other = await DeleteAsync(broker, "other", timeoutMs: 4_000);
        resumed.SetResult();

        Assert.Equal(ErrorCode.RequestTimedOut, other);
        Assert.Equal(ErrorCode.None, await deletion);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await DeleteAsync(broker, "orders"));
    }

    [Fact]
    public async Task Request_that_expires_while_the_broker_connects_is_not_sent()
    {
        await StartAsync(voters: 1, nodes: 2);
        _nodes[0].Node.CreateTopic("orders");
        _nodes[0].Faults.Add(ApiKey.ApiVersions, new() { Delay = TimeSpan.FromMilliseconds(500) }, times: 5);

        Assert.Equal(ErrorCode.RequestTimedOut, await DeleteAsync(_nodes[1].Node, "orders", timeoutMs: 100));
        Assert.Equal(ErrorCode.None, await DeleteAsync(_nodes[1].Node, "orders"));
    }

    [Fact]
    public async Task Connection_does_not_become_idle()
    {
        await StartAsync(voters: 1, nodes: 2);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, await DeleteAsync(_nodes[1].Node, "orders"));

        _nodes[0].Faults.Add(ApiKey.ApiVersions, new() { Delay = TimeSpan.FromMilliseconds(1) }, times: 20);
        Polling.Until(() => _nodes[0].Faults.Pending == 0);
    }

    [Fact]
    public async Task Requests_move_from_a_hung_controller_to_its_successor()
    {
        await StartAsync(voters: 3, nodes: 3);
        using var client = _nodes[0].Node.Connect();
        var leader = _nodes[client.Quorum().LeaderId - 1];
        foreach (var api in (ApiKey[])[ApiKey.Envelope, ApiKey.Fetch, ApiKey.BrokerHeartbeat])
        {
            leader.Faults.Add(api, new() { Delay = TimeSpan.FromMinutes(1) }, times: 1000);
        }

        var errors = await Task.WhenAll(_nodes.Where(each => each != leader).Select(each => DeleteAsync(each.Node, "orders")));

        Assert.Equal([ErrorCode.UnknownTopicOrPartition, ErrorCode.UnknownTopicOrPartition], errors);
    }

    // The default is below the timeout of one attempt, after which the broker repeats any request.
    private static Task<ErrorCode> DeleteAsync(TestNode broker, string topic, int timeoutMs = 29_000) =>
        Task.Run(() =>
        {
            using var client = broker.Connect();
            var request = new DeleteTopicsRequest { TimeoutMs = timeoutMs, TopicNames = [topic] };
            return client.Call<DeleteTopicsResponse>(request, 5).Responses[0].ErrorCode;
        });

    private Task StartAsync(int voters, int nodes)
    {
        var addresses = Enumerable.Range(1, voters).ToDictionary(id => id, _ => $"127.0.0.1:{Ports.Take()}");
        for (var id = 1; id <= nodes; id++)
        {
            var node = TestNode.With(
                ["data"],
                $"node.id={id}",
                id > voters ? "process.roles=broker" : "process.roles=broker,controller",
                "listeners=PLAINTEXT://127.0.0.1:0" + (id > voters ? "" : $",CONTROLLER://{addresses[id]}"),
                "broker.heartbeat.interval.ms=100",
                $"controller.quorum.voters={string.Join(',', addresses.Select(voter => $"{voter.Key}@{voter.Value}"))}"
            );
            var (disk, faults) = (new FaultyDisk(node.Disk), new RequestFaults());
            node.Disk = disk;
            node.ClusterId = "gXOIZrvVRU69UXQx0fXzYQ";
            node.OpensController = true;
            node.WrapControllerHandler = handler => new FaultInjectingHandler(handler, faults);
            _nodes.Add((node, disk, faults));
        }

        return Task.WhenAll(_nodes.Select(each => each.Node.Start()));
    }
}
