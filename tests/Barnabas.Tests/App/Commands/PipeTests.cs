using System.Text;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests records that pass through pipes and files, and the exit codes that scripts depend on.</summary>
[Collection(CommandsCollection.Name)]
public sealed class PipeTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Copy_through_a_pipe_preserves_bytes_headers_and_timestamps()
    {
        var random = new Random(7);
        byte[]? RandomBytes() => random.Next(4) == 0 ? null : [.. Enumerable.Range(0, random.Next(20)).Select(_ => (byte)random.Next(256))];
        await shell.RunAsync("barnabas topic create source --partitions 3; barnabas topic create target --partitions 2");
        await using (
            var producer = new Producer<byte[]?, byte[]?>(new ProducerOptions { BootstrapServers = shell.Broker.BootstrapServers })
        )
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, 1000)
                    .Select(_ =>
                        producer
                            .SendAsync(
                                new ProduceRecord<byte[]?, byte[]?>("source", RandomBytes(), RandomBytes())
                                {
                                    Timestamp = DateTimeOffset.UtcNow.AddMilliseconds(-random.Next(1_000_000)),
                                    Headers =
                                    [
                                        .. Enumerable.Range(0, random.Next(3)).Select(i => KeyValuePair.Create($"h{i}\n", RandomBytes())),
                                    ],
                                }
                            )
                            .AsTask()
                    )
            );
        }

        var result = await shell.RunAsync("barnabas consume source --from start --exit -o jsonl | barnabas produce target -i jsonl");
        Assert.True(result.Code == 0, result.Errors);
        Assert.Equal(await ReadAsync("source"), await ReadAsync("target"));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Exit_stops_with_a_trailing_marker_and_empty_partitions()
    {
        await shell.RunAsync("barnabas topic create marked --partitions 3");
        await using (
            var producer = new Producer<string, string>(
                new ProducerOptions { BootstrapServers = shell.Broker.BootstrapServers, TransactionalId = "marker" }
            )
        )
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(new ProduceRecord<string, string>("marked", "k", "v") { Partition = 1 });
            await transaction.CommitAsync();
        }

        Assert.Equal(["v"], (await shell.RunAsync("barnabas consume marked --from start --exit")).Lines);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Tombstone_literal_null_and_utf16_input_are_produced_correctly()
    {
        File.WriteAllText(Path.Join(shell.Folder, "saved.jsonl"), "{\"key\":\"utf-16\",\"value\":\"ä\"}\r\n", Encoding.Unicode);
        var result = await shell.RunAsync(
            """
            barnabas topic create stones --partitions 1
            printf 'text\tnull\nstone\t\n' | barnabas produce stones -f '%k\t%v' -Z
            barnabas produce stones -i jsonl saved.jsonl
            barnabas consume stones --from start --exit -o jsonl | sed 's/.*"key"/"key"/'
            """
        );
        Assert.Equal(
            ["\"key\":\"text\",\"value\":\"null\"}", "\"key\":\"stone\",\"value\":null}", "\"key\":\"utf-16\",\"value\":\"ä\"}"],
            result.Lines
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Partial_failure_gives_a_nonzero_exit_code()
    {
        var result = await shell.RunAsync(
            """
            barnabas topic create kept --partitions 1
            barnabas topic delete kept no-such --execute && echo wrong
            (echo small; head -c 1500000 /dev/zero | tr '\0' x; echo) | barnabas produce kept && echo wrong
            barnabas consume kept --from start --exit
            """
        );
        Assert.Equal(["small"], result.Lines);
        Assert.Contains("there is no topic 'no-such'", result.Errors);
        Assert.Contains("1500", result.Errors);
    }

    private async Task<List<string>> ReadAsync(string topic)
    {
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions { BootstrapServers = shell.Broker.BootstrapServers, OffsetReset = OffsetReset.Earliest }
        );
        consumer.Assign([.. Enumerable.Range(0, topic == "source" ? 3 : 2).Select(partition => new TopicPartition(topic, partition))]);
        var records = new List<string>();
        await foreach (var record in consumer.ReadAsync())
        {
            var headers = record.Headers.ToArray().Select(header => $"{header.Key}={Format(header.Value)}");
            records.Add($"{Format(record.Key)} {Format(record.Value)} {record.TimestampMs} {string.Join(',', headers)}");
            if (records.Count == 1000)
            {
                break;
            }
        }

        return [.. records.Order(StringComparer.Ordinal)];
    }

    private static string Format(byte[]? bytes) => bytes is null ? "null" : $"'{Convert.ToHexString(bytes)}'";
}
