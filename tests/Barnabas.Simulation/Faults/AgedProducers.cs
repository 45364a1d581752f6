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

/// <summary>Seeds an empty transaction log with producers whose epochs are nearly exhausted. Owned by the simulator's thread.</summary>
internal sealed class AgedProducers(Scenario scenario, Randomness random)
{
    private readonly HashSet<object> _seen = [];

    /// <summary>Seeds each newly loaded coordinator whose log is empty.</summary>
    public void AfterStep(SimNode node)
    {
        foreach (var replica in node.Replicas)
        {
            if (
                replica.Extensions.Find<TransactionMachine>() is { Host.State: StateMachineStatus.Active } stateMachine
                && _seen.Add(stateMachine)
                && replica.View.LogEndOffset == 0
            )
            {
                for (var i = 0; i < scenario.ExactlyOnce; i++)
                {
                    if (
                        CoordinatorPartition.GetPartition(ScenarioBuilder.GetTransactionalId(i), ScenarioBuilder.TransactionPartitions)
                        == replica.Partition.Partition
                    )
                    {
                        Seed(node, stateMachine, ScenarioBuilder.GetTransactionalId(i));
                    }
                }
            }
        }
    }

    private void Seed(SimNode node, TransactionMachine stateMachine, string id)
    {
        var epoch = (short)(TransactionValue.MaxIssuedEpoch - random.Next(scenario.EpochsLeft));
        node.ProducerIds.Allocate(
            (error, producerId) =>
            {
                if (error == ErrorCode.None)
                {
                    stateMachine.Loop.Post(
                        new ActionTask(() =>
                            stateMachine.Host.Submit(new SeedProducerOperation(id, producerId, epoch), stateMachine.Loop.NowWallMs)
                        )
                    );
                }
            }
        );
    }

    /// <summary>Writes the record of an idle producer, unless the transactional ID already has one.</summary>
    private sealed class SeedProducerOperation(string id, long producerId, short epoch)
        : Operation<TransactionCoordinator, TransactionRecord>
    {
        /// <inheritdoc/>
        public override bool IsInternal => true;

        /// <inheritdoc/>
        public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
        {
            if (stateMachine.Find(id) is null)
            {
                decision.Add(
                    stateMachine.CreateRecord(
                        id,
                        new TransactionValue
                        {
                            ProducerId = producerId,
                            Epoch = epoch,
                            TimeoutMs = 1_000,
                            State = TransactionState.Empty,
                            LastUpdateMs = nowMs,
                        }
                    )
                );
            }
        }

        /// <inheritdoc/>
        protected override void OnCompleted(ErrorCode error) { }
    }
}
