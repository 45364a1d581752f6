using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests a node whose registration or heartbeats the active controller rejects with an error code in the response.</summary>
[Trait("Category", "Slow")]
public sealed class RejectedRegistrationTests : IAsyncLifetime
{
    private readonly int _port = Ports.Take();
    private readonly ConcurrentQueue<IMessage> _heartbeatResponses = new(),
        _registrationResponses = new();
    private readonly List<TestNode> _nodes = [];

    public async ValueTask InitializeAsync()
    {
        var controller = Add("process.roles=controller", "node.id=11", $"listeners=CONTROLLER://127.0.0.1:{_port}");
        controller.WrapControllerHandler = handler =>
            handler.Key switch
            {
                ApiKey.BrokerHeartbeat => new RejectingHandler(handler, _heartbeatResponses),
                ApiKey.ControllerRegistration => new RejectingHandler(handler, _registrationResponses),
                _ => handler,
            };
        await controller.Start();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Enumerable.Reverse(_nodes))
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Broker_is_not_ready_until_a_retried_heartbeat_unfences_it()
    {
        RejectHeartbeats(ErrorCode.RequestTimedOut, times: 20);
        await AddBroker().Start();
        Assert.Empty(_heartbeatResponses);
    }

    [Fact]
    public async Task Broker_that_cannot_be_unfenced_fails_to_start()
    {
        RejectHeartbeats(ErrorCode.StaleBrokerEpoch, times: 1000);
        var failure = await Assert.ThrowsAsync<StartupException>(AddBroker().Start);
        Assert.StartsWith("the controller did not unfence broker 1 (STALE_BROKER_EPOCH); ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rejected_controlled_shutdown_is_logged()
    {
        var broker = AddBroker();
        await broker.Start();
        RejectHeartbeats(ErrorCode.StaleBrokerEpoch, times: 1000);
        await broker.Stop();

        // On a stalled machine, the shutdown may time out before the response arrives.
        Assert.Matches("controlled shutdown failed: the controller responded with (STALE_BROKER_EPOCH|REQUEST_TIMED_OUT)", broker.Log);
    }

    [Fact]
    public async Task Controller_registration_is_retried_and_a_final_rejection_is_logged()
    {
        _registrationResponses.Enqueue(new ControllerRegistrationResponse { ErrorCode = ErrorCode.RequestTimedOut });
        _registrationResponses.Enqueue(new ControllerRegistrationResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed });
        var observer = Add(
            "process.roles=controller",
            "node.id=12",
            $"listeners=CONTROLLER://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}"
        );
        await observer.Start();
        Assert.Contains("rejected the registration of controller 12 (CLUSTER_AUTHORIZATION_FAILED)", observer.Log);
    }

    private void RejectHeartbeats(ErrorCode error, int times)
    {
        for (var i = 0; i < times; i++)
        {
            _heartbeatResponses.Enqueue(new BrokerHeartbeatResponse { ErrorCode = error });
        }
    }

    private TestNode AddBroker() =>
        Add(
            "process.roles=broker",
            "node.id=1",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}"
        );

    private TestNode Add(params string[] settings)
    {
        var node = TestNode.With(["data"], settings);
        node.OpensController = true;
        _nodes.Add(node);
        return node;
    }

    private sealed class RejectingHandler(IRequestHandler inner, ConcurrentQueue<IMessage> responses) : IRequestHandler
    {
        public ApiKey Key => inner.Key;

        public void Handle(Request request)
        {
            if (responses.TryDequeue(out var response))
            {
                request.Complete(response);
            }
            else
            {
                inner.Handle(request);
            }
        }
    }
}
