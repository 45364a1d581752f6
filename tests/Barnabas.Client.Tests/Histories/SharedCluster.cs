using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Histories.Model;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Histories;

/// <summary>Three nodes that many seeds use concurrently, and clients that reach them without faults. Any thread may use it.</summary>
internal sealed class SharedCluster(EmbeddedCluster cluster) : IAsyncDisposable
{
    public const int Nodes = 3,
        SessionTimeoutMs = 1500;

    public Admin Admin { get; } =
        new(
            new AdminOptions
            {
                BootstrapServers = cluster.BootstrapServers,
                RetryBackoffMs = 5,
                MaxBackoffMs = 50,
            }
        );

    public Producer<string, string> Producer { get; } =
        new(
            new ProducerOptions
            {
                BootstrapServers = cluster.BootstrapServers,
                RetryBackoffMs = 5,
                MaxBackoffMs = 50,
            }
        );

    public int[] Ports => [.. Enumerable.Range(1, Nodes).Select(cluster.PortOf)];

    public static async Task<SharedCluster> StartAsync() =>
        new(
            await EmbeddedCluster.StartAsync(
                Nodes,
                new EmbeddedClusterOptions
                {
                    Config = new Dictionary<string, string>
                    {
                        ["auto.create.topics.enable"] = "false",
                        ["replica.fetch.backoff.ms"] = "5",
                        ["replica.fetch.wait.max.ms"] = "50",
                        ["offsets.topic.num.partitions"] = $"{Nodes}",
                        ["transaction.state.log.num.partitions"] = $"{Nodes}",
                        ["group.initial.rebalance.delay.ms"] = "0",
                        ["group.min.session.timeout.ms"] = "100",
                        ["group.consumer.min.heartbeat.interval.ms"] = "50",
                        ["group.consumer.heartbeat.interval.ms"] = "50",
                        ["group.consumer.min.session.timeout.ms"] = "100",
                        ["group.consumer.session.timeout.ms"] = $"{SessionTimeoutMs}",
                        ["group.consumer.assignment.interval.ms"] = "0",
                        ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "500",

                        // A busy host must not cause a node to be fenced.
                        ["broker.session.timeout.ms"] = "60000",
                    },
                }
            )
        );

    public Task CreateTopicsAsync(params NewTopic[] topics) => ChangeAsync(Admin.Topics.CreateAsync(topics), ErrorCode.TopicAlreadyExists);

    public Task DeleteTopicsAsync(params string[] topics) =>
        ChangeAsync(Admin.Topics.DeleteAsync(topics), ErrorCode.UnknownTopicOrPartition);

    /// <summary>Moves a partition's leadership, if that is currently possible.</summary>
    public async Task MoveLeaderAsync(TopicPartition partition)
    {
        try
        {
            await Leaders.TryMoveAsync(Admin, partition);
        }
        catch (AdminException error) when (error.IsRetriable)
        {
            // The topic is an internal one that has not been created yet, or one broker does not know it yet.
        }
    }

    /// <summary>
    /// Adds the final state of a partition, in both isolation levels, once its high watermark has reached <paramref name="end"/>.
    /// </summary>
    public Task ReadFinalAsync(HistoryLog log, TopicPartition partition, string name, long end) =>
        Task.Factory.StartNew(
            () =>
            {
                int port = 0;
                Polling.Until(
                    () =>
                        Ports.Any(candidate =>
                            TopicReader.TryGetEnds(port = candidate, partition.Topic, partition.Partition) is { } ends
                            && ends.End >= end
                            && ends.Stable == ends.End
                        ),
                    $"the end of every transaction in {name}"
                );
                foreach (var isCommitted in new[] { true, false })
                {
                    var records = (
                        isCommitted ? TopicReader.ReadCommitted : (Func<int, string, int, List<StoredRecord>>)TopicReader.ReadAll
                    )(port, partition.Topic, partition.Partition);
                    var (stable, last) = TopicReader.TryGetEnds(port, partition.Topic, partition.Partition)!.Value;
                    log.Add(
                        new()
                        {
                            Op = Operation.Final,
                            Who = Scenario.Observer,
                            Partition = name,
                            Committed = isCommitted,
                            Offset = stable,
                            End = last,
                            Records = [.. records.Select(record => new ConsumedRecord(name, record.Offset, record.Value!))],
                        }
                    );
                }
            },
            default,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    public async ValueTask DisposeAsync()
    {
        await Producer.DisposeAsync();
        await Admin.DisposeAsync();
        await cluster.DisposeAsync();
    }

    // A busy host can cause a controller election, after which a broker repeats a change that has already taken effect.
    private static async Task ChangeAsync(Task change, ErrorCode errorOfRepetition)
    {
        try
        {
            await change;
        }
        catch (AdminException error) when (error.Failures.All(failure => failure.Error == errorOfRepetition))
        {
            // Only one seed uses these names, so the earlier change was its own.
        }
    }
}
