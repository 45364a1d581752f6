using System.Globalization;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Embedded;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests consumer lag in <c>/metrics</c> when the group coordinator has no replica of a partition.</summary>
public sealed class ClusterLagTests
{
    private static readonly HttpClient Http = new();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Coordinator_reports_lag_of_partitions_that_other_brokers_lead()
    {
        var (controllerPort, httpPort) = (Ports.Take(), Ports.Take());
        await using var first = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{controllerPort}",
            $"barnabas.http.listen={httpPort}",
            "offsets.topic.num.partitions=1",
            "offsets.topic.replication.factor=1",
            "transaction.state.log.num.partitions=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1"
        );
        first.OpensController = true;
        await first.Start();
        using var coordinator = first.Connect();
        var find = new FindCoordinatorRequest { CoordinatorKeys = ["g"] };
        Polling.Until(() => coordinator.Call<FindCoordinatorResponse>(find, 6).Coordinators[0].ErrorCode == ErrorCode.None);
        await using var second = TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}"
        );
        await second.Start();
        using var other = second.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "t",
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { PartitionIndex = 0, BrokerIds = [1] }, new() { PartitionIndex = 1, BrokerIds = [2] }],
        };
        Assert.Equal(ErrorCode.None, other.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }, 7).Topics[0].ErrorCode);

        // The record at offset N is 5 - N hours old.
        for (var offset = 0; offset < 5; offset++)
        {
            var batch = ConfiguredBroker.Batch(10, DateTimeOffset.UtcNow.AddHours(offset - 5).ToUnixTimeMilliseconds(), new BatchOptions());
            Polling.Until(() => coordinator.Produce("t", 0, batch).ErrorCode == ErrorCode.None);
            Polling.Until(() => other.Produce("t", 1, batch).ErrorCode == ErrorCode.None);
        }

        var commit = new OffsetCommitRequest
        {
            GroupId = "g",
            Topics =
            [
                new()
                {
                    Name = "t",
                    Partitions = [new() { PartitionIndex = 0, CommittedOffset = 1 }, new() { PartitionIndex = 1, CommittedOffset = 2 }],
                },
            ],
        };
        Polling.Until(() =>
            coordinator.Call<OffsetCommitResponse>(commit, 9).Topics[0].Partitions.TrueForAll(p => p.ErrorCode == ErrorCode.None)
        );

        // A scrape omits the partitions whose leader does not respond in time.
        double? Sample(string name, string lastLabel) =>
            Http.GetStringAsync(new Uri($"http://127.0.0.1:{httpPort}/metrics"))
                .Result.Split('\n')
                .Where(line =>
                    line.StartsWith($"kafka_consumergroup_{name}{{", StringComparison.Ordinal) && line.Contains($"{lastLabel}}} ")
                )
                .Select(line => (double?)double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture))
                .SingleOrDefault();
        const string Remote = "partition=\"1\"";
        Polling.Until(() => Sample("lag", Remote) == 3);
        Polling.Until(() => Sample("lag_sum", "topic=\"t\"") == 7);
        Polling.Until(() => (int?)Sample("group_lag_seconds", Remote) / 3600 == 3);

        var trim = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 1, Offset = 4 }] }],
        };
        Assert.Equal(ErrorCode.None, other.Call<DeleteRecordsResponse>(trim, 2).Topics[0].Partitions[0].ErrorCode);
        commit.Topics[0].Partitions[1].CommittedOffset = 3;
        coordinator.Call<OffsetCommitResponse>(commit, 9);
        Polling.Until(() => (int?)Sample("group_lag_seconds", Remote) / 3600 == 1);

        // Kafka counts a transaction marker as lag, but it has no age.
        await using var producer = new Client.Producer<string, string>(
            new Client.ProducerOptions { BootstrapServers = $"127.0.0.1:{first.Port}", TransactionalId = "x" }
        );
        await using (var transaction = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(new Client.ProduceRecord<string, string>("t", "k", "v") { Partition = 1 });
            await producer.SendAsync(new Client.ProduceRecord<string, string>("t", "k", "v") { Partition = 0 });
            await transaction.CommitAsync();
        }

        commit.Topics[0].Partitions.ForEach(partition => partition.CommittedOffset = 6);
        coordinator.Call<OffsetCommitResponse>(commit, 9);
        Polling.Until(() => Sample("lag_sum", "topic=\"t\"") == 2);
        Polling.Until(() => Sample("group_lag_seconds", Remote) == 0 && Sample("group_lag_seconds", "partition=\"0\"") == 0);

        await second.Stop();
        Assert.Equal((6, null, 1), (Sample("current_offset", Remote), Sample("lag", Remote), Sample("lag_sum", "topic=\"t\"")));
    }
}
