using System.Net;
using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Healing;

/// <summary>Tests two real brokers, of which the first is also the only controller and has a directory that hangs.</summary>
[Trait("Category", "Slow")]
public sealed class HungDirectoryTests : IAsyncLifetime
{
    private const string Topic = "both";

    private readonly ManualResetEventSlim _diskWorks = new(initialState: true);
    private readonly TestNode _first,
        _second;

    public HungDirectoryTests()
    {
        var port = Ports.Take();
        _first = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}",
            "barnabas.http.listen=0",
            "barnabas.flush.on.ack=true"
        );
        _first.OpensController = true;

        // Only the probe hangs, because all nodes of this process share the I/O threads.
        _first.Disk = new FaultyDisk(new FileDisk())
        {
            Before = (_, path) =>
            {
                if (Path.GetFileName(path) == "barnabas-probe")
                {
                    _diskWorks.Wait();
                }
            },
        };
        _second = TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port}"
        );
    }

    public async ValueTask InitializeAsync()
    {
        await _first.Start();
        await _second.Start();
        using var client = _first.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [1, 2] }],
        };
        var response = client.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7);
        Assert.Equal(ErrorCode.None, response.Topics[0].ErrorCode);
    }

    public async ValueTask DisposeAsync()
    {
        _diskWorks.Set();
        await _second.DisposeAsync();
        await _first.DisposeAsync();
        _diskWorks.Dispose();
    }

    [Fact]
    public async Task Readiness_fails_while_a_directory_hangs()
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_first.HttpEndPoint}") };
        async Task<bool> RespondsAsync(HttpStatusCode status, string text)
        {
            using var response = await http.GetAsync("/health/ready");
            return response.StatusCode == status && (await response.Content.ReadAsStringAsync()).Contains(text, StringComparison.Ordinal);
        }

        Assert.True(await RespondsAsync(HttpStatusCode.OK, "ready"));
        Hang();
        await Polling.Until(() => RespondsAsync(HttpStatusCode.ServiceUnavailable, "hangs"));
        _diskWorks.Set();
        await Polling.Until(() => RespondsAsync(HttpStatusCode.OK, "ready"));
    }

    // The controller confirms a hang only with a later heartbeat, which the broker of the only controller does not need for its session.
    [Fact]
    public void Broker_of_the_only_controller_keeps_sending_heartbeats_and_is_demoted()
    {
        Hang();
        using var client = _second.Connect();
        var request = new MetadataRequest { Topics = [new() { Name = Topic }] };
        Polling.Until(() => client.Call<MetadataResponse>(request, 12).Topics is [{ Partitions: [{ LeaderId: 2 }] }]);
    }

    // An acknowledgement that waits for a flush starts the probe.
    private void Hang()
    {
        _diskWorks.Reset();
        using var client = _first.Connect();
        Polling.Until(() => client.Produce(Topic, 0, LogFixture.Batch(1, new BatchOptions())).ErrorCode == ErrorCode.None);
    }
}
