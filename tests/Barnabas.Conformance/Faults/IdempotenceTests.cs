using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults;

/// <summary>Uses a proxy that drops responses, so that idempotent producers retry batches that the broker has already appended.</summary>
public sealed class IdempotenceTests
{
    private const int Records = 1_000_000;
    private const int CutEvery = 20;
    private const int SwallowEvery = 333;

    [BrokerFact(Need.Kcat)]
    [Trait("Category", "Slow")]
    public void Million_records_arrive_once_and_in_order_despite_lost_responses()
    {
        var responses = 0;
        var lost = 0;
        using var proxy = new Proxy
        {
            OnResponse = (api, _) =>
            {
                var number = api == (int)Barnabas.Messages.ApiKey.Produce ? Interlocked.Increment(ref responses) : 1;
                var passage =
                    number % SwallowEvery == 0 ? ProxyAction.Drop
                    : number % CutEvery == 0 ? ProxyAction.Disconnect
                    : ProxyAction.Forward;
                Interlocked.Add(ref lost, passage == ProxyAction.Forward ? 0 : 1);
                return passage;
            },
        };
        using var broker = BrokerProcess.Start(
            new Dictionary<string, string> { ["advertised.listeners"] = $"PLAINTEXT://127.0.0.1:{proxy.Port}", ["num.partitions"] = "1" }
        );
        proxy.Start(broker.Port);

        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, Records).Select(number => $"{number}\n")));
        Kcat.Produce(
                broker,
                "once",
                lines,
                "-X",
                "enable.idempotence=true",
                "-X",
                "batch.num.messages=1000",
                "-X",
                "linger.ms=1",
                "-X",
                "socket.timeout.ms=2000",
                "-X",
                "request.timeout.ms=1500",
                "-X",
                "retry.backoff.ms=5",
                "-X",
                "reconnect.backoff.ms=1",
                "-X",
                "reconnect.backoff.max.ms=20",
                "-X",
                "message.send.max.retries=1000"
            )
            .Succeeded();
        Assert.True(Volatile.Read(ref lost) >= 20, $"only {lost} of {responses} responses were dropped");

        proxy.OnResponse = (_, _) => ProxyAction.Forward;
        AssertSameLines(lines, Kcat.Consume(broker, "once").Succeeded().Output);
        broker.Terminate();
        var batches = Batch.ReadFromFolder(broker.PartitionFolders("once").Single());
        Assert.Equal(Records, batches.Sum(batch => batch.Records));
    }

    private static void AssertSameLines(byte[] expected, byte[] actual)
    {
        var position = expected.AsSpan().CommonPrefixLength(actual);
        Assert.True(
            position == expected.Length && position == actual.Length,
            $"reordered, missing or duplicate record: sent …{GetExcerpt(expected, position)}…, got …{GetExcerpt(actual, position)}…"
        );
    }

    private static string GetExcerpt(byte[] bytes, int position) =>
        Encoding
            .ASCII.GetString(bytes, Math.Max(0, position - 20), Math.Min(40, bytes.Length - Math.Max(0, position - 20)))
            .Replace('\n', ' ');
}
