using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Faults;

using TransactionMachine = PartitionStateMachine<TransactionCoordinator, TransactionRecord>;

/// <summary>Seeds an empty transaction log with producers whose epochs are nearly exhausted. Owned by the world.</summary>
internal sealed class AgedProducers(Scenario scenario, Randomness random)
{
    private readonly HashSet<object> _seen = [];

    /// <summary>Seeds each newly loaded coordinator whose log is empty.</summary>
    public void AfterStep(SimNode node)
    {
        foreach (var replica in node.Replicas)
        {
            if (replica.StateMachine is TransactionMachine { Host.State: StateMachineStatus.Active } machine && _seen.Add(machine)
                && replica.View.LogEndOffset == 0)
            {
                for (var i = 0; i < scenario.ExactlyOnce; i++)
                {
                    if (CoordinatorPartition.GetPartition(ScenarioBuilder.GetTransactionalId(i), ScenarioBuilder.TransactionPartitions) == replica.Partition.Partition)
                    {
                        Seed(node, machine, ScenarioBuilder.GetTransactionalId(i));
                    }
                }
            }
        }
    }

    private void Seed(SimNode node, TransactionMachine machine, string id)
    {
        var epoch = (short)(TransactionValue.MaxIssuedEpoch - random.Next(scenario.EpochsLeft));
        node.ProducerIds.Allocate((error, producerId) =>
        {
            if (error == ErrorCode.None)
            {
                machine.Loop.Post(new ActionTask(
                    () => machine.Host.Submit(new SeedProducerOperation(id, producerId, epoch), machine.Loop.NowWallMs)));
            }
        });
    }

    /// <summary>Writes the record of an idle producer, unless the transactional ID already has one.</summary>
    private sealed class SeedProducerOperation(string id, long producerId, short epoch) : Operation<TransactionCoordinator, TransactionRecord>
    {
        /// <inheritdoc/>
        public override bool IsInternal => true;

        /// <inheritdoc/>
        public override void Decide(TransactionCoordinator machine, Decision<TransactionRecord> decision, long nowMs)
        {
            if (machine.Find(id) is null)
            {
                decision.Add(machine.CreateRecord(id, new TransactionValue
                {
                    ProducerId = producerId, Epoch = epoch, TimeoutMs = 1_000, State = TransactionState.Empty, LastUpdateMs = nowMs,
                }));
            }
        }

        /// <inheritdoc/>
        protected override void OnCompleted(ErrorCode error)
        {
        }
    }
}
