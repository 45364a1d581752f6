using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>Copies the cluster's backups daily, on the active broker with the lowest ID. Owned by its loop.</summary>
internal sealed class GenerationTask(Loop loop, TieringDependencies tier, BrokerContext broker, BackupGenerations generations)
    : TieringTask(loop, tier, "keeping a generation of the backups")
{
    // By default, these are an hour and a day.
    private const double CheckIntervals = 120,
        GenerationIntervals = 2880;

    private long _checkedUs = broker.Clock.MonotonicUs;

    protected override async Procedure RunRoundAsync()
    {
        if (
            broker.Clock.MonotonicUs - _checkedUs < 1000 * CheckIntervals * Tier.TaskIntervalMs
            || broker.Metadata.Image.Brokers.Values.FirstOrDefault(each => each.IsActive && TieredTopics.HasStore(each))?.Id
                != broker.Config.NodeId
        )
        {
            return;
        }

        await RunAsync(TierWork.Periodic, () =>
        {
            Tier.VerifyOwner();
            generations.Rotate(Tier.GetTrustedTimeMs(), GenerationIntervals * Tier.TaskIntervalMs, () => Tier.Workers.RenewDeadline(0));
        });
        _checkedUs = broker.Clock.MonotonicUs;
    }
}
