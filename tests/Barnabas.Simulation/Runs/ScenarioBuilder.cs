using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Workloads;

namespace Barnabas.Simulation.Runs;

/// <summary>Creates the node configuration and the clients of a scenario. Stateless.</summary>
internal static class ScenarioBuilder
{
    /// <summary>The partition count of the transaction state topic.</summary>
    public const int TransactionPartitions = 2;

    /// <summary>Returns the transactional ID of an exactly-once client. The first four clients share two IDs.</summary>
    public static string GetTransactionalId(int client) => $"id{(client < 4 ? client / 2 : client)}";

    /// <summary>Creates the node's configuration.</summary>
    public static BrokerConfig CreateConfig(Scenario scenario, bool usesJournal) =>
        BrokerConfig.FromSettings([
            .. SimJournal.GetSettings(usesJournal),
            KeyValuePair.Create("log.dirs", SimEnvironment.DataPath),
            KeyValuePair.Create("log.retention.check.interval.ms", "700"),
            KeyValuePair.Create("log.initial.task.delay.ms", "500"),
            KeyValuePair.Create("log.flush.offset.checkpoint.interval.ms", "900"),
            KeyValuePair.Create("log.flush.start.offset.checkpoint.interval.ms", "900"),
            KeyValuePair.Create("replica.high.watermark.checkpoint.interval.ms", "400"),
            KeyValuePair.Create("max.incremental.fetch.session.cache.slots", "4"),
            // A client that acts as its own transaction coordinator cannot pass verification.
            KeyValuePair.Create("transaction.partition.verification.enable", scenario.TestsCoordinators ? "true" : "false"),
            KeyValuePair.Create("offsets.topic.num.partitions", $"{GroupModel.PartitionCount}"),
            KeyValuePair.Create("offsets.topic.replication.factor", "1"),
            KeyValuePair.Create("group.initial.rebalance.delay.ms", "100"),
            KeyValuePair.Create("group.min.session.timeout.ms", "500"),
            KeyValuePair.Create("transaction.state.log.num.partitions", $"{TransactionPartitions}"),
            KeyValuePair.Create("transaction.state.log.replication.factor", "1"),
            KeyValuePair.Create("transaction.state.log.min.isr", "1"),
            KeyValuePair.Create("transaction.abort.timed.out.transaction.cleanup.interval.ms", "300"),
            KeyValuePair.Create("group.consumer.min.session.timeout.ms", "500"),
            KeyValuePair.Create("group.consumer.session.timeout.ms", "700"),
            KeyValuePair.Create("group.consumer.min.heartbeat.interval.ms", "50"),
            KeyValuePair.Create("group.consumer.heartbeat.interval.ms", "200"),
            KeyValuePair.Create("group.consumer.assignment.interval.ms", "100"),
            KeyValuePair.Create("barnabas.flush.on.ack", scenario.FlushesAll > 0 ? "true" : "false"),
        ]);

    /// <summary>Adds the scenario's clients to the world.</summary>
    public static void AddClients(SimWorld world, Randomness workload)
    {
        world.Clients.Add(new AdminClient(world, "admin", workload.Split()));
        for (var i = 0; i < world.Scenario.Lookups; i++)
        {
            world.Clients.Add(new LookupClient(world, $"lookup{i}", workload.Split()));
        }

        for (var i = 0; i < world.Scenario.Producers; i++)
        {
            world.Clients.Add(new ProducerClient(world, $"producer{i}", workload.Split()));
        }

        for (var i = 0; i < world.Scenario.Transactions; i++)
        {
            world.Clients.Add(new TransactionClient(world, $"transactional{i}", workload.Split()));
        }

        ProducerEpochs? epochs = null;
        for (var i = 0; i < world.Scenario.ExactlyOnce; i++)
        {
            var id = GetTransactionalId(i);
            epochs = i is 1 or 3 ? epochs : new ProducerEpochs(id);
            world.Clients.Add(new ExactlyOnceClient(world, $"exact{i}", epochs!, id, workload.Split()));
        }

        GroupModel[] groups = [.. new[] { "red", "blue" }.Select(name => new GroupModel(name, () => world.CountLosses(name)))];
        for (var i = 0; i < world.Scenario.Members; i++)
        {
            world.Clients.Add(new GroupMember(world, $"member{i}", groups[i % 2], workload.Split()));
        }

        var consumers = new OwnershipModel(world, "green");
        for (var i = 0; i < world.Scenario.Consumers; i++)
        {
            world.Clients.Add(new ConsumerClient(world, $"consumer{i}", consumers, workload.Split()));
        }

        // All classic consumers use the same rebalance protocol, because they need a common assignor.
        var areCooperative = world.Scenario.ClassicConsumers > 0 && workload.Chance(0.5);
        for (var i = 0; i < world.Scenario.ClassicConsumers; i++)
        {
            world.Clients.Add(new ClassicConsumer(world, $"classic{i}", consumers, areCooperative, workload.Split()));
        }

        for (var i = 0; i < world.Scenario.Fetchers; i++)
        {
            world.Clients.Add(new FetchClient(world, $"fetcher{i}", workload.Split()));
        }
    }
}
