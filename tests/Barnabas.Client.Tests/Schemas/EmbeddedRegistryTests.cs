using Barnabas.Broker;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Page;
using Barnabas.Embedded.Registry;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Schemas;

public sealed class EmbeddedRegistryTests
{
    private static readonly SchemaDefinition Schema = new(SchemaFormat.Avro, Purchase.Text);

    [Fact]
    public async Task Registry_stops_with_its_broker_and_keeps_its_schemas_in_the_data_directory()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedBrokerOptions { DataDirectory = folder.Path };
        var broker = await EmbeddedBroker.StartAsync(options);
        var url = broker.StartSchemaRegistry();
        using var client = new SchemaRegistryClient(url);
        var id = await client.RegisterAsync("orders-value", Schema);

        await broker.DisposeAsync();

        Assert.Throws<ObjectDisposedException>(() => broker.StartSchemaRegistry());
        await using var restarted = await EmbeddedBroker.StartAsync(options);
        Assert.Equal(url, restarted.StartSchemaRegistry(new Uri(url).Port));
        Assert.Equal(id, (await client.GetVersionAsync("orders-value", 1)).Id);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Registry_of_a_cluster_node_returns_after_a_stop_and_a_kill()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        var urls = cluster.StartSchemaRegistry();
        using SchemaRegistryClient all = new(urls),
            first = new(urls.Split(',')[0]);
        var id = await all.RegisterAsync("orders-value", Schema);

        await cluster.StopAsync(1);
        await AssertServedAsync(all);
        await cluster.RestartAsync(1);
        await AssertServedAsync(first);
        await cluster.KillAsync(1);
        Assert.Equal(0, (await Assert.ThrowsAsync<SchemaRegistryException>(() => first.ListSubjectsAsync())).Status);
        await cluster.RestartAsync(1);

        await AssertServedAsync(first);
        Assert.Equal(urls, cluster.StartSchemaRegistry());

        Task AssertServedAsync(SchemaRegistryClient client) =>
            Polling.Until(async () =>
                await Record.ExceptionAsync(async () => Assert.Equal(id, (await client.LookUpAsync("orders-value", Schema)).Id)) is null
            );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Programs_on_the_serializers_page_print_their_records()
    {
        using var page = new BuiltPage(Snippets.In("docs/develop/serializers.md", "csharp"));
        foreach (var text in (string[])["CreateAvroSerdeAsync", "AddSchemaSerde", "BySchema"])
        {
            using var process = page.Run(text, port: 0);
            using var limit = new CancellationTokenSource(Polling.Limit);
            using var kill = limit.Token.Register(process.Kill);
            Assert.Equal("42: a book\n", (await process.StandardOutput.ReadToEndAsync()).ReplaceLineEndings("\n"));
            await process.WaitForExitAsync();
            Assert.Equal(0, process.ExitCode);
        }
    }
}
