using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Connections;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Network failures and broker restarts must be invisible to the application.</summary>
public sealed class NetworkTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _warnings = new();
    private EmbeddedBroker _broker = null!;

    [Fact]
    public async Task Unresponsive_bootstrap_server_is_skipped()
    {
        using var relay = new Relay(_broker.Port) { IsStalled = true };
        while (relay.Accepted < 3)
        {
            // The client tries the two servers in random order.
            await using var client = CreateClient(relay.Port, _broker.Port);
            await Describe(client);
        }
    }

    [Fact]
    public async Task Idle_connections_are_closed_by_the_client()
    {
        await using var client = new ClientCore(
            BrokersFixture.CreateSettings(_broker.Port) with
            {
                MaxIdleMs = 20,
                OnWarning = _warnings.Enqueue,
            }
        );
        for (var i = 0; i < 3; i++)
        {
            await Describe(client);
            UntilClosed(client, _broker.Port);
        }

        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task Connection_closed_by_the_broker_is_replaced_without_a_warning()
    {
        using var relay = new Relay(_broker.Port);
        await using var client = CreateClient(relay.Port);
        await Describe(client);
        relay.CloseConnections();
        UntilClosed(client, relay.Port);
        await Describe(client);
        Assert.Equal(2, relay.Accepted);
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task Unresponsive_connection_is_closed_and_the_request_is_retried()
    {
        using var relay = new Relay(_broker.Port);
        await using var client = new ClientCore(
            BrokersFixture.CreateSettings(relay.Port) with
            {
                RequestTimeoutMs = 200,
                ConnectTimeoutMs = 200,
            }
        );
        await Describe(client);
        relay.IsStalled = true;
        var pending = Describe(client);
        Polling.Until(() => relay.Accepted > 2);
        relay.IsStalled = false;
        await pending;
    }

    [Fact]
    public async Task Client_rebootstraps_when_all_brokers_have_moved()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedBrokerOptions { DataDirectory = folder.Path };
        var before = await EmbeddedBroker.StartAsync(options);
        using var relay = new Relay(before.Port);
        await using var client = CreateClient(relay.Port);
        BrokersFixture.CreateTopic(before.Port, "here");
        var target = new RequestTarget.Leader("here", 0);
        await Describe(client, target);
        await before.DisposeAsync();
        relay.CloseConnections();
        await using (var after = await EmbeddedBroker.StartAsync(options))
        {
            Assert.NotEqual(relay.Target, after.Port);
            relay.Target = after.Port;
            await Describe(client, target);
        }
    }

    [Fact]
    public async Task Rebootstrap_required_sends_the_client_back_to_its_bootstrap_servers()
    {
        await using var replacement = await EmbeddedBroker.StartAsync();
        using var old = new ProtocolProxy(_broker.Port);
        using var bootstrap = new Relay(old.Port);
        await using var producer = Producers.To(bootstrap.Port);
        await producer.SendAsync("before", null, "x");
        bootstrap.Target = replacement.Port;
        old.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Metadata)
            {
                exchange.Respond(new MetadataResponse { ErrorCode = ErrorCode.RebootstrapRequired });
            }
        };

        await producer.SendAsync("after", null, "y");

        Assert.Equal("y", Assert.Single(TopicReader.ReadAll(replacement.Port, "after")).Value);
    }

    [Fact]
    public async Task Disposing_logs_no_warning()
    {
        await using (var client = CreateClient(_broker.Port))
        {
            await Describe(client);
        }

        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task Refused_connection_reports_the_address_and_reason()
    {
        var port = _broker.Port;
        await _broker.DisposeAsync();
        await using var client = CreateClient(port);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Describe(client, timeoutMs: 300));
        Assert.Contains($"127.0.0.1:{port}", error.Message, StringComparison.Ordinal);
        Assert.Contains("refused", error.Message, StringComparison.OrdinalIgnoreCase);
        Assert.True(error.IsRetriable);
    }

    [Fact]
    public async Task Responses_are_delivered_without_the_thread_pool()
    {
        await using var client = CreateClient(_broker.Port);
        using var done = new ManualResetEventSlim();
        var isPoolThread = true;
        var sender = new Thread(() =>
            client.Run(() =>
                new RetryingRequest<DescribeClusterResponse>
                {
                    Target = RequestTarget.Any,
                    CreateRequest = _ => new DescribeClusterRequest(),
                    OnCompleted = (_, _) =>
                    {
                        isPoolThread = Thread.CurrentThread.IsThreadPoolThread;
                        done.Set();
                    },
                }.Start(client, 30_000)
            )
        );
        sender.Start();
        sender.Join();
        Assert.True(done.Wait(Polling.Limit));
        Assert.False(isPoolThread);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Burst_of_metadata_refreshes_sends_at_most_two_requests()
    {
        await using var client = CreateClient(_broker.Port);
        await Describe(client);
        var refreshed = new TaskCompletionSource();
        client.Run(() =>
        {
            for (var i = 0; i < 1000; i++)
            {
                client.Metadata.Refresh();
            }

            client.Metadata.OnNextRefresh(_ => refreshed.SetResult());
        });
        await refreshed.Task;
        Assert.InRange(client.Metadata.Requests, 1, 2);
    }

    public async ValueTask InitializeAsync() => _broker = await EmbeddedBroker.StartAsync();

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    private static void UntilClosed(ClientCore client, int port) =>
        Polling.Until(() => client.ReadOnLoop(() => client.Endpoints.GetOrAdd(new BrokerAddress("127.0.0.1", port)).Connection) is null);

    private ClientCore CreateClient(params int[] ports) =>
        new(BrokersFixture.CreateSettings(ports) with { HedgeDelayMs = 50, OnWarning = _warnings.Enqueue });

    private static Task<DescribeClusterResponse> Describe(ClientCore client, RequestTarget? target = null, int timeoutMs = 30_000) =>
        client.SendAsync<DescribeClusterResponse>(
            target ?? RequestTarget.Any,
            _ => new DescribeClusterRequest(),
            response => response.ErrorCode,
            timeoutMs,
            CancellationToken.None
        );
}
