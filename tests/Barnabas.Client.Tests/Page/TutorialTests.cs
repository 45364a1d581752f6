using System.Text.RegularExpressions;
using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>Compiles the service and the test of the .NET tutorial, runs both, and compares their output with the page.</summary>
[Trait("Category", "Slow")]
public sealed partial class TutorialTests
{
    private const string RunTest = "await new BillingTests().Order_produces_an_invoice();";

    [Fact]
    public async Task Tutorial_test_passes_and_its_service_prints_the_documented_output()
    {
        using var page = Compile();
        var order = OrderInput().Match(Snippets.With("docs/get-started/tutorial-dotnet.md", "barnabas produce"));
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var producer = new Producer<string, string>(new() { BootstrapServers = broker.BootstrapServers });
        await producer.SendAsync("orders", order.Groups["key"].Value, order.Groups["value"].Value);

        using var test = page.Run(RunTest, broker.Port);
        using var service = page.Run("RunAsync", broker.Port);
        try
        {
            string? line;
            do
            {
                line = await service.StandardOutput.ReadLineAsync().WaitAsync(Polling.Limit);
            } while (line?.StartsWith("Billed", StringComparison.Ordinal) == false);

            Assert.Equal(Snippets.In("docs/get-started/tutorial-dotnet.md", "text").Single(), $"{line}\n");
            Assert.Equal(
                Snippets.In("docs/get-started/tutorial-dotnet.md", "json"),
                TopicReader.ReadAll(broker.Port, "invoices").Select(record => $"{record.Value}\n")
            );
            await test.WaitForExitAsync().WaitAsync(Polling.Limit);
            Assert.Equal(0, test.ExitCode);
        }
        finally
        {
            test.Kill();
            service.Kill();
        }
    }

    /// <summary>Compiles the page's classes as one source file, with its program and its test as entry points.</summary>
    private static BuiltPage Compile()
    {
        var blocks = Snippets.In("docs/get-started/tutorial-dotnet.md", "csharp").ToLookup(block => block.Contains("public "));
        var lines = blocks[true]
            .SelectMany(block => block.Split('\n'))
            .ToLookup(line => line.StartsWith("using ", StringComparison.Ordinal));
        string[] source =
        [
            "using System.Linq;",
            .. lines[true].Distinct(),
            .. lines[false],
            "class Reader { protected static string[] args => []; }",
        ];
        return new BuiltPage([.. blocks[false], RunTest], string.Join('\n', source));
    }

    [GeneratedRegex("echo '(?<key>[^=]+)=(?<value>.+?)' ")]
    private static partial Regex OrderInput();
}
