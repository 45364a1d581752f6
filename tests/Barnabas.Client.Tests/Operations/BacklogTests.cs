using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Operations.Statistics;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Operations;

/// <summary>Tests the lag queries that use only Kafka's APIs, and the statistics of a broker that has none.</summary>
[Collection(BrokersCollection.Name)]
public sealed class BacklogTests(BrokersFixture brokers)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Theory, OnBarnabas(CompressionType.None), OnBarnabas(CompressionType.Gzip), OnKafka(CompressionType.Gzip)]
    public async Task Each_group_has_the_age_of_its_first_unread_record(BrokerKind kind, CompressionType compression)
    {
        var topic = brokers.NewTopic(kind, partitions: 2);
        await using var admin = Admins.To(brokers.Port(kind));
        await using var producer = new Producer<string, string>(
            new ProducerOptions
            {
                BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}",
                Compression = compression,
                LingerMs = 1000,
            }
        );

        // The record at offset N is 10 - N hours old. The batches exceed the size of the first fetch.
        var sends = Enumerable
            .Range(0, 20)
            .Select(n =>
                producer
                    .SendAsync(
                        new ProduceRecord<string, string>(topic, "k", Random.Shared.GetHexString(5000))
                        {
                            Partition = n / 10,
                            Timestamp = DateTimeOffset.UtcNow.AddHours((n % 10) - 10),
                        }
                    )
                    .AsTask()
            )
            .ToArray();
        await producer.FlushAsync();
        await Task.WhenAll(sends);
        await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 2, [new(topic, 1)] = 2 });
        long[] commits = [0, 3, 7, 10, 15];
        foreach (var offset in commits)
        {
            await CommitAsync(admin, $"{topic}-{offset}", topic, offset, offset);
        }

        var result = await admin.Statistics.GetBacklogsAsync([.. commits.Select(offset => $"{topic}-{offset}"), "absent"], Timeout);

        Assert.Empty(result.Missing);
        Assert.Equal(
            [(16, 8, true), (14, 7, false), (6, 3, false), (0, 0, false), (0, 0, false)],
            commits
                .Select(offset => result.Groups[$"{topic}-{offset}"])
                .Select(group => (group.Records!.Value, (int)group.Seconds!.Value / 3600, group.HasExpired))
        );
        Assert.All(result.Groups[$"{topic}-0"].Partitions, each => Assert.Equal((2, 10, 2), (each.Start, each.End, each.ExpiredOffsets)));
        Assert.Equal((null, null), (result.Groups["absent"].Records, result.Groups["absent"].Seconds));

        var found = await admin.Statistics.GetTopicCommitsAsync(topic, Timeout);
        Assert.Equal(commits, found.Groups.Values.Select(group => group.Partitions[1].Committed).Order());
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Markers_and_aborted_records_are_no_backlog(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        await using var admin = Admins.To(brokers.Port(kind));
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}", TransactionalId = topic }
        );
        async Task<PartitionBacklog> WriteAsync(int hoursOld, bool commits, long expectedEnd)
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(
                new ProduceRecord<string, string>(topic, "k", "v") { Timestamp = DateTimeOffset.UtcNow.AddHours(-hoursOld) }
            );
            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
            PartitionBacklog? read = null;
            await Polling.Until(
                () => read?.End == expectedEnd,
                async () => read = (await admin.Statistics.GetBacklogsAsync([topic], Timeout)).Groups[topic].Partitions.Single()
            );
            return read!;
        }

        await CommitAsync(admin, topic, topic, 1);
        Assert.True(await WriteAsync(9, commits: true, 2) is { IsCaughtUp: true, Records: 0, Seconds: 0 });
        Assert.True(await WriteAsync(5, commits: false, 4) is { IsCaughtUp: true, Records: 0, Seconds: 0 });
        var behind = await WriteAsync(2, commits: true, 6);
        Assert.Equal((false, 5, 2), (behind.IsCaughtUp, behind.Records, (int)behind.Seconds!.Value / 3600));
    }

    [Theory, OnKafka]
    public async Task Kafka_is_reported_as_unsupported_and_keeps_the_connection(BrokerKind kind)
    {
        await using var admin = Admins.To(brokers.Port(kind));

        // A request that reached Kafka would close the connection, and be retried until the timeout.
        var history = await admin.Statistics.GetClusterHistoryAsync(TimeGrid.MinRange, Timeout);
        Assert.True(history.Coverage.IsUnsupported);
        Assert.All(history.Total.Traffic.RecordsIn, value => Assert.Equal(double.NaN, value));
        var summary = await admin.Statistics.GetSummaryAsync(Timeout);
        Assert.Equal((true, null, null), (summary.Coverage.IsUnsupported, summary.Age, summary.GetRates("any", [])));
    }

    internal static Task CommitAsync(Admin admin, string group, string topic, params long[] offsets) =>
        admin.Groups.SetOffsetsAsync(
            group,
            offsets.Index().ToDictionary(each => new TopicPartition(topic, each.Index), each => new GroupOffset(each.Item))
        );
}
