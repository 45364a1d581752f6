using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>The compiled snippets of the .NET client page. Owned by the test class that uses it.</summary>
public sealed class ClientPage()
    : BuiltPage(Snippets.In("docs/develop/dotnet-client.md", "csharp"), Readers, "using Barnabas.Client;", Slowed)
{
    private const string Readers = """
        using Barnabas.Client;

        abstract class Reader
        {
            protected static readonly ProducerOptions options = new() { BootstrapServers = Given.Server };
            protected static readonly string password = "";

            protected static void WorkSlowly(string text)
            {
                Thread.Sleep(1);
                Console.WriteLine(text);
                Thread.Sleep(1);
            }

            // Some outlast many commits, while later ones end.
            protected static async Task ShipAsync(string order, CancellationToken cancel)
            {
                await Task.Delay(Random.Shared.Next(20) == 0 ? 300 : Random.Shared.Next(10), cancel);
                Console.WriteLine(order);
            }

            protected static ValueTask<RecordPlace> SendSlowly(Producer<string, string> producer, string topic, string key, string value)
            {
                Thread.Sleep(1);
                return producer.SendAsync(topic, key, value);
            }
        }
        """;

    // Slow down processing so that kills interrupt it, and commit more often than a real application would.
    private static string Slowed(string snippet) =>
        snippet
            .Replace("GroupId =", "AutoCommitIntervalMs = 20, GroupId =")
            .Replace("Console.WriteLine(", "WorkSlowly(")
            .Replace("producer.SendAsync(\"", "SendSlowly(producer, \"");
}
