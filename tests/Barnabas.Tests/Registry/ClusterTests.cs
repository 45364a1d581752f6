using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Mirroring;
using static Barnabas.Tests.Registry.TestRegistry;

namespace Barnabas.Tests.Registry;

[Trait("Category", "Slow")]
public sealed class ClusterTests : IAsyncLifetime
{
    private readonly TestRegistry[] _registries = new TestRegistry[3];
    private MirrorSite _site = null!;

    public async ValueTask InitializeAsync()
    {
        _site = await MirrorSite.StartAsync("barnabas.registry.timeout.ms=3000", count: 3);
        Array.ForEach([1, 2, 3], node => _registries[node - 1] = new(_site.Nodes, node));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_registries.Select(registry => registry.DisposeAsync().AsTask()));
        await _site.DisposeAsync();
    }

    [Fact]
    public async Task Concurrent_registrations_keep_their_IDs_while_leaders_are_killed()
    {
        ConcurrentDictionary<int, string> acknowledged = [];
        using var stop = new CancellationTokenSource();
        var writers = Enumerable.Range(0, 6).Select(WriteAsync).ToArray();
        for (var kills = 0; kills < 2; kills++)
        {
            await AwaitProgressAsync();
            var leader = await FindLeaderAsync();
            await _site.Nodes.KillAsync(leader);
            await AwaitProgressAsync();
            await _site.Nodes.RestartAsync(leader);
            await Interlocked.Exchange(ref _registries[leader - 1], new(_site.Nodes, leader)).DisposeAsync();
        }

        await stop.CancelAsync();
        await Task.WhenAll(writers);
        foreach (var node in new[] { 0, 1, 2 })
        {
            var all = (await RetryAsync(() => _registries[node].SendAsync("GET /schemas"))).Json.AsArray();
            Assert.Equal(
                acknowledged.Select(each => (each.Key, each.Value)).Order(),
                all.Select(each => ((int)each!["id"]!, (string)each["schema"]!)).Order()
            );
        }

        async Task AwaitProgressAsync()
        {
            var target = acknowledged.Count + 30;
            await Polling.Until(() => Task.FromResult(acknowledged.Count >= target || writers.Any(writer => writer.IsFaulted)));
        }

        async Task WriteAsync(int writer)
        {
            for (var i = 0; !stop.IsCancellationRequested; i++)
            {
                var schema = $$"""{"type":"int","note":"{{writer}}-{{i}}"}""";
                var id = (await RetryAsync(() => _registries[writer % 3].RegisterAsync($"s{i % 4}", schema))).Id;
                Assert.True(acknowledged.TryAdd(id, schema), $"The ID {id} was assigned twice.");
                Assert.Equal(schema, (await RetryAsync(() => _registries[(writer + 1) % 3].SendAsync($"GET /schemas/ids/{id}"))).Schema);
            }
        }
    }

    [Fact]
    [ConfigKey("barnabas.registry.timeout.ms")]
    public async Task Outage_serves_known_IDs_and_never_reports_a_missing_schema()
    {
        var (registry, faults) = await SelectFollowerAsync();
        faults.Add(ApiKey.ListOffsets, RequestFault.WithError(ErrorCode.KafkaStorageError), int.MaxValue);
        await Task.WhenAll(
            registry.RunAsync("GET /schemas/ids/2 -> !50001\nGET /schemas/ids/1 -> ~@a"),
            registry.RunAsync("GET /subjects/s/versions/1 -> ~@a"),
            registry.RunAsync("GET /subjects/s/versions/latest -> !50001"),
            registry.RunAsync("GET /subjects/other/versions/1 -> !50001"),
            registry.RunAsync("POST /subjects/s/versions {@c} -> !50001")
        );
    }

    [Fact]
    public async Task Lost_response_repeats_neither_a_registration_nor_a_deletion()
    {
        var (registry, faults) = await SelectFollowerAsync();
        faults.Add(ApiKey.AppendSchemas, new RequestFault { LosesResponse = true }, 1);
        Assert.Equal(2, (await RetryAsync(() => registry.RegisterAsync("s", Avro("b")))).Id);

        faults.Add(ApiKey.AppendSchemas, new RequestFault { LosesResponse = true }, 1);
        await registry.RunAsync("DELETE /subjects/s/versions/latest -> !50002");
        await Polling.Until(async () => (await registry.SendAsync("GET /subjects/s/versions")).Text == "[1]");
    }

    // Repeats a request after a server error, or while its node is replaced.
    private static async Task<RegistryResponse> RetryAsync(Func<Task<RegistryResponse>> send)
    {
        RegistryResponse response = null!;
        await Polling.Until(async () =>
        {
            try
            {
                return (response = await send()).Code < 50000;
            }
            catch (Exception e) when (e is HttpRequestException or ObjectDisposedException or OperationCanceledException)
            {
                return false;
            }
        });
        return response;
    }

    private async Task<int> FindLeaderAsync()
    {
        var leader = -1;
        await Polling.Until(async () =>
            (leader = (await _site.Admin.Topics.ListAsync()).SingleOrDefault()?.Partitions is [{ Isr.Count: 3, Leader: { } id }] ? id : -1)
            > 0
        );
        return leader;
    }

    // Returns a follower that knows the first schema, and the faults of the leader.
    private async Task<(TestRegistry, RequestFaults)> SelectFollowerAsync()
    {
        await RetryAsync(() => _registries[0].RegisterAsync("s", Avro("a")));
        var leader = await FindLeaderAsync();
        await RetryAsync(() => _registries[leader % 3].SendAsync("GET /subjects"));
        return (_registries[leader % 3], _site.Nodes.GetFaults(leader));
    }
}
