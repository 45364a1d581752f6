using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Reading;
using Barnabas.Messages;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.RecordSearch.Filters;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.Operations;

[Collection(ConsoleCollection.Name)]
public sealed class RecordScanTests(TestConsole console)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Resumed_scans_return_each_committed_match_once_and_in_order(bool isNewestFirst)
    {
        var (topic, random, committed) = (await console.CreateTopicAsync(3), new Random(7), new List<string>());
        await using var producer = new Producer<string?, string>(
            new ProducerOptions
            {
                BootstrapServers = console.Brokers,
                TransactionalId = topic,
                Compression = CompressionType.Lz4,
                BatchBytes = 30_000,
            }
        );
        for (var (round, number) = (0, 0); round < 12; round++)
        {
            await using var transaction = await producer.BeginTransactionAsync();
            var values = Enumerable.Range(0, random.Next(1, 150)).Select(_ => $"{++number} {(random.Next(4) == 0 ? "x" : "")}").ToList();
            await Task.WhenAll(
                values.Select(value =>
                    producer
                        .SendAsync(
                            new ProduceRecord<string?, string>(
                                topic,
                                Convert.ToHexString([.. Enumerable.Range(0, random.Next(2000)).Select(_ => (byte)random.Next())]),
                                value
                            )
                            {
                                Partition = random.Next(3),
                                Timestamp = DateTimeOffset.UtcNow.Date.AddMilliseconds(int.Parse(value.Split(' ')[0])),
                            }
                        )
                        .AsTask()
                )
            );
            await (round % 3 == 1 ? transaction.AbortAsync() : transaction.CommitAsync());
            committed.AddRange(round % 3 == 1 ? [] : values);
        }

        // The next transaction begins only after the markers of the last one are written.
        await using var last = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, null, "open x");
        var reader = await OpenAsync(topic);
        foreach (
            var (filter, maxMatches, maxBytes) in new[] { (null, 37, long.MaxValue), ("x", 11, long.MaxValue), ((string?)"x", 500, 1) }
        )
        {
            var (found, ranges) = (new List<string>(), await reader.GetRangesAsync([0, 1, 2], default));
            while (ranges.Count > 0)
            {
                using var scan = new RecordScan(
                    reader,
                    OffsetRange.Parse(OffsetRange.Format(ranges)),
                    new ScanOptions
                    {
                        IsNewestFirst = isNewestFirst,
                        Filter = filter is null ? null : RecordFilter.Parse(filter),
                        MaxMatches = maxMatches,
                        MaxBytes = maxBytes,
                    }
                );
                found.AddRange(GetValues(await scan.ReadToEndAsync(default)));
                Assert.NotEqual(ranges, scan.Remaining);
                ranges = scan.Remaining;
            }

            var expected = committed.Where(value => value.Contains(filter ?? ""));
            Assert.Equal(isNewestFirst ? expected.Reverse() : expected, found);
        }
    }

    [Theory]
    [InlineData(false, new[] { "6", "7" })]
    [InlineData(true, new[] { "7", "6" })]
    public async Task Scan_that_retention_overtakes_continues_at_the_log_start(bool isNewestFirst, string[] expected)
    {
        var topic = await console.CreateTopicAsync(1, Enumerable.Range(0, 8).Select(number => $"{number}"));
        await console.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 6 });
        using var scan = new RecordScan(await OpenAsync(topic), [new(0, 0, 8)], new() { IsNewestFirst = isNewestFirst });
        Assert.Equal(expected, GetValues(await scan.ReadToEndAsync(default)));
        Assert.Equal((6, 0), (scan.Report.Expired, scan.Remaining.Count));
    }

    [Fact]
    public async Task Failed_partition_is_reported_and_remains_to_be_searched()
    {
        var reader = await OpenAsync(await console.CreateTopicAsync(2, "a", "b"));
        console.Faults.Add(ApiKey.Fetch, RequestFault.WithError(ErrorCode.UnknownServerError));
        using var scan = new RecordScan(reader, await reader.GetRangesAsync([0, 1], default), new());
        Assert.Single(await scan.ReadToEndAsync(default));
        Assert.Equal(Assert.Single(scan.Report.Problems).Key, Assert.Single(scan.Remaining).Partition);
    }

    [Fact]
    public async Task Corrupt_batch_is_skipped_and_reported()
    {
        var topic = await console.CreateTopicAsync(1, "first");
        await console.ProduceAsync(topic, 1, "second");
        await console.ProduceAsync(topic, 1, "third");

        // The batches reach their segment with the journal's next checkpoint.
        var path = Directory.GetFiles(Path.Join(console.DataFolder, $"{topic}-0"), "*.log")[0];
        using (var file = File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            var bytes = new byte[300];
            Polling.Until(() => bytes.AsSpan(0, RandomAccess.Read(file.SafeFileHandle, bytes, 0)).IndexOf("third"u8) >= 0);
            file.Position = bytes.AsSpan().IndexOf("second"u8);
            file.WriteByte(0);
        }

        using var scan = new RecordScan(await OpenAsync(topic), [new(0, 0, 3)], new());
        Assert.Equal(["first", "third"], GetValues(await scan.ReadToEndAsync(default)));
        Assert.Equal("the batch at offset 1 was skipped, because its checksum is invalid", scan.Report.Problems[0]);
    }

    [Fact]
    public async Task Key_search_reads_the_partitions_of_the_key_first()
    {
        var topic = await console.CreateTopicAsync(8);
        await using var producer = console.CreateProducer();
        await Task.WhenAll(
            Enumerable
                .Range(0, 8)
                .Select(partition =>
                    producer.SendAsync(new ProduceRecord<byte[]?, byte[]?>(topic, "k"u8.ToArray(), []) { Partition = partition }).AsTask()
                )
        );
        var reader = await OpenAsync(topic);
        using var scan = new RecordScan(
            reader,
            await reader.GetRangesAsync([.. Enumerable.Range(0, 8)], default),
            new() { Filter = RecordFilter.Parse("key == 'k'") }
        );
        HashSet<int> likely =
        [
            KeyPartitioner.GetPartition("k"u8, KeyHash.Murmur2, 8),
            KeyPartitioner.GetPartition("k"u8, KeyHash.Crc32, 8),
        ];
        Assert.Equal(likely, [.. (await scan.ReadAsync(default)).Select(found => found.Record.Partition)]);
        Assert.Equal(8 - likely.Count, (await scan.ReadToEndAsync(default)).Count);
    }

    [Fact]
    public async Task Tail_returns_each_new_record_once_and_resumes_at_its_positions()
    {
        var topic = await console.CreateTopicAsync(2, "old");
        var tail = new RecordTail(await OpenAsync(topic), [0, 1], null, []);
        Assert.Empty((await tail.PollAsync(default)).Records);
        await console.ProduceAsync(topic, 2, "a", "b");
        Assert.Equal(["a", "b"], GetValues((await tail.PollAsync(default)).Records).Order());
        await console.ProduceAsync(topic, 1, "c");
        var resumed = new RecordTail(await OpenAsync(topic), [0, 1], null, tail.Positions);
        console.Faults.Add(ApiKey.Fetch, RequestFault.WithError(ErrorCode.UnknownServerError));
        Assert.Equal([0], (await resumed.PollAsync(default)).Unavailable);
        Assert.Equal(["c"], GetValues((await resumed.PollAsync(default)).Records));
    }

    private static IEnumerable<string> GetValues(IEnumerable<FoundRecord> records) =>
        records.Select(found => Encoding.UTF8.GetString(found.Record.Value!));

    private async Task<TopicReader> OpenAsync(string topic) =>
        new(console.Admin, await console.Admin.Topics.DescribeAsync(topic), readsCommitted: true, Polling.Limit);
}
