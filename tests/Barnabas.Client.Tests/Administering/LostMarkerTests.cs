using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

[Trait("Category", "Slow")]
public sealed class LostMarkerTests
{
    [Fact]
    public async Task Hanging_transaction_after_an_unclean_election_is_found_and_aborted()
    {
        const string id = "writer";
        var partition = new TopicPartition("lossy", 0);
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = Admins.To(cluster.GetPort(3));
        await admin.Topics.CreateAsync(
            new NewTopic(partition.Topic)
            {
                ReplicaAssignment =
                [
                    [1, 2],
                ],
                Configs = new Dictionary<string, string> { ["min.insync.replicas"] = "1" },
            }
        );
        await using (var producer = Producers.To(cluster.GetPort(3), new ProducerSettings { TransactionalId = id }))
        {
            var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(partition.Topic, "k", "v");

            // From here on the leader is the only replica, so the commit marker is lost with it.
            await cluster.StopAsync(2);
            await transaction.CommitAsync();
            Polling.Until(() => admin.Transactions.DescribeAsync(id).Result.State == TransactionState.CompleteCommit);
        }

        await cluster.KillAsync(1);
        await cluster.RestartAsync(2);
        await admin.Replicas.ElectUncleanLeadersAsync([partition]);
        var open = Assert.Single(await admin.Transactions.DescribeProducersAsync(partition));
        Assert.Equal((0L, TransactionState.CompleteCommit), (open.TransactionStart, (await admin.Transactions.DescribeAsync(id)).State));

        await admin.Transactions.AbortAsync(open);
        Assert.Null(Assert.Single(await admin.Transactions.DescribeProducersAsync(partition)).TransactionStart);
        Assert.Empty(TopicReader.ReadCommitted(cluster.GetPort(2), partition.Topic));
    }
}
