using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>Tests the C# snippets that a new user copies from the README and the embedded broker page.</summary>
[Trait("Category", "Slow")]
public sealed class FirstProgramTests
{
    [Fact]
    public async Task Readme_programs_print_their_record_and_address()
    {
        using var page = new BuiltPage(Snippets.In("README.md", "csharp"));
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = BrokersFixture.Settings });
        using var client = page.Run("new Consumer", broker.Port);
        using var embedded = page.Run("EmbeddedBroker", broker.Port);
        try
        {
            Assert.Equal("key: hello", await client.StandardOutput.ReadLineAsync().WaitAsync(Polling.Limit));
            Assert.Matches(@"^127\.0\.0\.1:\d+$", await embedded.StandardOutput.ReadLineAsync().WaitAsync(Polling.Limit));
            await embedded.WaitForExitAsync().WaitAsync(Polling.Limit);
            Assert.Equal(0, embedded.ExitCode);
        }
        finally
        {
            client.Kill();
            embedded.Kill();
        }
    }

    [Fact]
    public async Task Embedded_broker_snippets_compile_and_release_a_delayed_record()
    {
        const string Readers = """
            abstract class Reader
            {
                protected static readonly Barnabas.Broker.EmbeddedBroker broker = null!;
            }
            """;
        using var page = new BuiltPage(
            Snippets.In("docs/develop/embedded-broker.md", "csharp"),
            Readers,
            "using Barnabas.Broker; using Barnabas.Broker.Faults; using Confluent.Kafka; using Microsoft.Extensions.Time.Testing;"
        );
        using var program = page.Run("orders.later", port: 0);
        try
        {
            Assert.Equal("close\n", await program.StandardOutput.ReadToEndAsync().WaitAsync(Polling.Limit));
        }
        finally
        {
            program.Kill();
        }
    }
}
