using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>The programs and snippets of docs/client.md. Owned by the class of tests that asked for it.</summary>
public sealed class ClientPage() : BuiltPage(Snippets.In("docs/client.md", "csharp"), Readers, "using Barnabas.Client;", Slowed)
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

    // Work takes its time, so that kills come in the middle of it, and is committed sooner than a reader needs.
    private static string Slowed(string snippet) => snippet.Replace("GroupId =", "AutoCommitIntervalMs = 20, GroupId =")
        .Replace("Console.WriteLine(", "WorkSlowly(").Replace("producer.SendAsync(", "SendSlowly(producer, ");
}
