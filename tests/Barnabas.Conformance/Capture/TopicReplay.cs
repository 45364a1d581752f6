using System.Globalization;
using System.Text.Json.Nodes;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Conformance.Capture;

/// <summary>Rebuilds tables from their topics, one partition at a time, as a consumer would. Owned by one test.</summary>
internal sealed class TopicReplay
{
    private const string End = "end";

    private readonly Dictionary<TopicPartition, Dictionary<long, JsonNode>> _rows = [];
    private readonly Dictionary<TopicPartition, long> _lastSequences = [];

    /// <summary>The <c>barnabas.seq</c> of every record.</summary>
    public List<long> Sequences { get; } = [];

    /// <summary>Reads every topic of a stopped capture, and applies the records up to a sequence number.</summary>
    public static async Task<TopicReplay> ReadAsync(string bootstrap, long lastSequence)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap, CallTimeout = Polling.Limit });
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = bootstrap, DeliveryTimeout = Polling.Limit }
        );
        TopicPartition[] partitions =
        [
            .. from topic in await admin.Topics.ListAsync()
            where topic.Name.StartsWith("shop", StringComparison.Ordinal)
            from partition in topic.Partitions
            select new TopicPartition(topic.Name, partition.Partition),
        ];
        await Task.WhenAll(
            partitions.Select(partition =>
                producer
                    .SendAsync(new ProduceRecord<string, string>(partition.Topic, End, End) { Partition = partition.Partition })
                    .AsTask()
            )
        );
        await using var consumer = new Consumer<string?, string?>(
            new ConsumerOptions
            {
                BootstrapServers = bootstrap,
                OffsetReset = OffsetReset.Earliest,
                IsolationLevel = ConsumerIsolationLevel.ReadCommitted,
            }
        );
        consumer.Assign(partitions);
        using var timeout = new CancellationTokenSource(Polling.Limit);
        var (replay, remaining) = (new TopicReplay(), partitions.Length);
        await foreach (var record in consumer.ReadAsync(timeout.Token))
        {
            if (record.Value != End)
            {
                var header = record.Headers.ToArray().Single(header => header.Key == "barnabas.seq");
                var sequence = long.Parse(header.Value, CultureInfo.InvariantCulture);
                replay.Add(record.Partition, sequence, sequence <= lastSequence ? record.Value : null);
            }
            else if (--remaining == 0)
            {
                break;
            }
        }

        return replay;
    }

    /// <summary>Returns the rows of a table, with a <c>|</c> between columns and <c>-</c> for null.</summary>
    public IEnumerable<string> GetRows(string table, IEnumerable<string> columns) =>
        from partition in _rows
        where partition.Key.Topic == $"shop.shop.{table}"
        from row in partition.Value.Values
        select string.Join('|', columns.Select(column => row[column]?.ToString() ?? "-"));

    private void Add(TopicPartition partition, long sequence, string? value)
    {
        Assert.True(sequence > _lastSequences.GetValueOrDefault(partition), $"barnabas.seq {sequence} is out of order in {partition}");
        _lastSequences[partition] = sequence;
        Sequences.Add(sequence);
        if (value is null || partition.Topic == "shop")
        {
            return;
        }

        var change = JsonNode.Parse(value)!;
        var rows = _rows.TryGetValue(partition, out var known) ? known : _rows[partition] = [];
        var (operation, before, after) = ((string)change["op"]!, change["before"], change["after"]);
        if (operation == "t")
        {
            rows.Clear();
            return;
        }

        // During a snapshot, a change may concern a row that has not been read yet. A known row must have the expected version.
        // A table without a key has no identity for its rows, so a consumer would count a repeated read twice.
        if (rows.Remove((long)(before ?? after)!["id"]!, out var current))
        {
            var isRepeat =
                operation == "c" || (operation == "r" && partition.Topic.EndsWith(RandomWorkload.Events, StringComparison.Ordinal));
            if (isRepeat || (int)current["version"]! != (int)(before ?? after)!["version"]!)
            {
                Assert.Fail($"barnabas.seq {sequence} in {partition} does not follow from {current.ToJsonString()}: {value}");
            }
        }

        if (after is not null)
        {
            rows[(long)after["id"]!] = after;
        }
    }
}
