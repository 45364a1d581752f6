using System.Buffers;
using System.Globalization;
using System.Text;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests which offsets <c>consume</c> commits, and when it exits.</summary>
[Collection(CommandsCollection.Name)]
public sealed class ConsumeCommitTests(CommandShell shell)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Output_failure_at_any_byte_never_commits_an_unwritten_record()
    {
        const int Records = 12,
            TotalBytes = (10 * 2) + (2 * 3);
        var topic = await shell.CreateTopicAsync(partitions: 2, Records);
        await Parallel.ForAsync(0, 2 * TotalBytes, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (index, _) =>
        {
            var (group, limit, isPipe) = ($"{topic}-{index}", index / 2, index % 2 == 0);
            var failing = new FailingStream(limit, isPipe ? new BrokenPipeException() : new IOException("disk full"));
            await Assert.ThrowsAnyAsync<IOException>(() => PrintAsync(topic, group, failing));

            // A line without its terminator does not count as written.
            var written = ParseNumbers(failing).ToList();
            var committed = await shell.GetCommittedOffsetsAsync(group);
            Assert.All(committed.Index(), each => Assert.InRange(each.Item, 0, written.Count(number => number % 2 == each.Index)));
            var remaining = new MemoryStream();
            await PrintAsync(topic, group, remaining);
            Assert.Equal(Enumerable.Range(0, Records), written.Concat(ParseNumbers(remaining)).Distinct().Order());
            Assert.True(isPipe || written.Count + ParseNumbers(remaining).Count() == Records, $"a failure at byte {limit} repeats records");
        });
    }

    [Fact]
    public async Task Records_after_the_end_offsets_are_left_for_the_next_run()
    {
        var topic = await shell.CreateTopicAsync(partitions: 2, records: 40);
        var (first, second) = (new MemoryStream(), new MemoryStream());
        await PrintAsync(topic, topic, first, ends: [3, 17]);
        Assert.Equal([3, 17], await shell.GetCommittedOffsetsAsync(topic));
        await PrintAsync(topic, topic, second);
        Assert.Equal(Enumerable.Range(0, 40), ParseNumbers(first).Concat(ParseNumbers(second)).Order());
    }

    [PeerTheory(Need.Linux)]
    [Trait("Category", "Slow")]
    [InlineData("consume $T -g $T --from start -e", "| head -2", 141)]
    [InlineData("consume $T -g $T --from start", "| head -2", 141)]
    [InlineData("consume $T -g $T --from start -e", ">/dev/full", 1)]
    [InlineData("consume $T -g $T --from start -e", ">&-", 1)]
    [InlineData(
        "kafka-console-consumer --bootstrap-server $KAFKA_BOOTSTRAP_SERVERS --topic $T --group $T --from-beginning",
        "| head -2",
        141
    )]
    public async Task Failed_standard_output_ends_the_command_and_keeps_the_records(string command, string redirection, int code)
    {
        var topic = await shell.CreateTopicAsync(records: 30_000);
        await shell.RunAsync($"T={topic}; (barnabas {command} || echo $? > $T) {redirection}");
        Assert.Equal($"{code}\n", File.ReadAllText(Path.Join(shell.Folder, topic)));

        // On a busy host, a periodic commit may include the records buffered in the pipe, which are fewer than half.
        Assert.InRange((await shell.GetCommittedOffsetsAsync(topic)).Sum(), 0, code == 1 ? 0 : 15_000);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Idle_consumer_ends_when_its_reader_exits()
    {
        var topic = await shell.CreateTopicAsync(records: 1);
        Assert.Equal(["0"], (await shell.RunAsync($"barnabas consume {topic} --from-beginning | head -1")).Lines);
    }

    [Theory]
    [InlineData("-e")]
    [InlineData("-n 2")]
    public async Task Auto_commit_false_commits_nothing(string end)
    {
        var topic = await shell.CreateTopicAsync(records: 3);
        await shell.SucceedAsync($"consume {topic} -g {topic} --from earliest {end} -X enable.auto.commit=false");
        Assert.Empty(await shell.GetCommittedOffsetsAsync(topic));
    }

    [Fact]
    public async Task Group_and_reset_policy_of_the_settings_take_effect()
    {
        var topic = await shell.CreateTopicAsync(records: 3);
        await shell.SucceedAsync($"consume {topic} -n 2 -X group.id={topic} -X auto.offset.reset=earliest");
        Assert.Equal([2], await shell.GetCommittedOffsetsAsync(topic));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Exit_ends_when_another_member_owns_the_remaining_partitions()
    {
        var topic = await shell.CreateTopicAsync(partitions: 2, records: 10);
        await using var member = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = shell.Broker.BootstrapServers,
                GroupId = topic,
                HeartbeatIntervalMs = 100,
                EnableAutoCommit = false,
            }
        );
        member.Subscribe(topic);
        var reading = member.HandleAsync((_, _) => default, concurrency: 1);
        Polling.Until(() => member.Assignment.Count > 0);
        await shell.SucceedAsync($"consume {topic} -g {topic} --from start -e");
        Assert.Equal([5], await shell.GetCommittedOffsetsAsync(topic));
        await member.DisposeAsync();
        await reading;
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Open_transaction_ends_reading_and_last_records_are_counted_without_markers()
    {
        var topic = await shell.CreateTopicAsync();
        await using var producer = new Producer<string, string>(
            new ProducerOptions
            {
                BootstrapServers = shell.Broker.BootstrapServers,
                TransactionalId = topic,
                TransactionTimeoutMs = 600_000,
            }
        );
        foreach (var value in (string[])["a", "b", "aborted", "c", "aborted", "d"])
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(topic, "k", value);
            await (value == "aborted" ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "k", "open");
        var result = await shell.RunAsync(
            $"""
            barnabas consume {topic} --from start -e -D ' '; echo
            barnabas consume {topic} --from -3 -e -D ' '; echo
            barnabas consume {topic} --from -2 -e -D ' ' -X isolation.level=read_uncommitted
            """
        );
        Assert.Equal(["a b c d ", "b c d ", "d open "], result.Lines);
        Assert.Contains("stopping at offset 12, where an open transaction begins", result.Errors);

        // This is the recovery procedure that the manual describes.
        var copy = await shell.CreateTopicAsync();
        result = await shell.RunAsync(
            $"barnabas log dump {shell.Broker.DataDirectory}/{topic}-0 -o jsonl | barnabas produce {copy} -i jsonl"
        );
        Assert.Contains("skipped 2 records of aborted transactions; skipped 1 record of transactions without", result.Errors);
        Assert.Equal(["k=a", "k=b", "k=c", "k=d"], await shell.ReadAllAsync(copy));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Topics_patterns_times_and_formats_select_the_output()
    {
        var (firstTopic, secondTopic) = (await shell.CreateTopicAsync(), await shell.CreateTopicAsync(records: 1));
        var now = DateTimeOffset.UtcNow;
        var lines = new[] { ("old", -72), ("mid", -48), ("new", 0) }.Select(each =>
            $$"""{"value":"{{each.Item1}}","ts":{{now.AddHours(each.Item2).ToUnixTimeMilliseconds()}}}"""
        );
        await shell.SucceedAsync($"produce {firstTopic} -i jsonl {shell.Save(string.Join('\n', lines))}");
        var result = await shell.RunAsync(
            $"""
            barnabas consume {firstTopic} {secondTopic} --from-beginning -e | sort | xargs
            barnabas consume -r '{firstTopic[..20]}.*' --from -60h --until -1d -o hex
            barnabas consume {firstTopic} --from @{now.AddHours(-50).ToUnixTimeMilliseconds()} -e --no-newline
            """
        );
        Assert.Equal(["0 mid new old", "6d6964", "midnew"], result.Lines);
    }

    private static IEnumerable<int> ParseNumbers(MemoryStream output) =>
        Encoding.UTF8.GetString(output.ToArray()).Split('\n')[..^1].Select(line => int.Parse(line, CultureInfo.InvariantCulture));

    private async Task PrintAsync(string topic, string group, Stream stream, long[]? ends = null)
    {
        await using var admin = shell.CreateAdmin();
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions
            {
                BootstrapServers = shell.Broker.BootstrapServers,
                GroupId = group,
                OffsetReset = OffsetReset.Earliest,
                MaxFetchWaitMs = 10,
            }
        );
        TopicPartition[] partitions = [new(topic, 0), new(topic, 1)];
        var limits = ends is null ? await admin.Topics.GetEndOffsetsAsync(partitions) : partitions.Zip(ends).ToDictionary();
        consumer.Subscribe(topic);
        using var output = new RecordOutput(stream, isTerminal: false);
        await new RecordPrinter(consumer, (in record, lines) => lines.Write<byte>([.. record.Value!, (byte)'\n']), output)
        {
            Commits = true,
            Ends = new BoundedReader(consumer, admin, limits, group),
        }.RunAsync(default);
    }

    /// <summary>Accepts a limited number of bytes and then throws, possibly in the middle of a write.</summary>
    private sealed class FailingStream(int limit, Exception failure) : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer)
        {
            var accepted = buffer[..Math.Min(buffer.Length, limit - (int)Length)].ToArray();
            Write(accepted, 0, accepted.Length);
            if (accepted.Length < buffer.Length)
            {
                throw failure;
            }
        }
    }
}
