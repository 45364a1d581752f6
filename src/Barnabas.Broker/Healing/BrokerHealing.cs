using Barnabas.Broker.Features;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Broker.Healing;

/// <summary>Runs a <see cref="HealthMonitor"/> while the broker is open and has peers. Owned by the metadata loop.</summary>
internal sealed class BrokerHealing(BrokerContext broker, HealthMonitorDependencies dependencies) : BrokerFeature
{
    private volatile HealthMonitor? _monitor;
    private bool _isOpen;

    /// <summary>The condition of this node. Any thread may read it.</summary>
    public NodeCondition Condition => _monitor?.Condition ?? NodeCondition.Healthy;

    /// <summary>Called on any thread when the listeners accept clients. Until then, long disk operations are normal.</summary>
    public void Open() =>
        dependencies.Quorum.Post(() =>
        {
            _isOpen = true;
            StartIfNeeded(broker.Metadata.Image);
        });

    /// <inheritdoc/>
    public override void OnMetadata(MetadataDelta delta) => StartIfNeeded(delta.After);

    /// <inheritdoc/>
    public override void ListConditions(List<Condition> conditions)
    {
        if (_monitor is { } monitor)
        {
            conditions.AddRange(monitor.Conditions);
            return;
        }

        // Without a monitor, only the free space is measured.
        conditions.AddRange(
            from directory in dependencies.Directories.All
            where directory.IsOnline && !directory.Health.FreeSpace.IsAvailable
            let cause = directory.Health.FreeSpace.IsFull ? Impairment.Full : Impairment.LowSpace
            select new HealingConditions(broker).DescribeDirectory(directory, cause)
        );
    }

    /// <summary>Stops the monitor before the listeners close. Any thread may call it.</summary>
    public void Close(Action closed) =>
        dependencies.Quorum.Post(() =>
        {
            _isOpen = false;
            if (_monitor is null)
            {
                closed();
            }
            else
            {
                _monitor.Stop(closed);
            }
        });

    private void StartIfNeeded(MetadataImage image)
    {
        if (_isOpen && _monitor is null && image.Brokers.Count > 1)
        {
            _monitor = new HealthMonitor(broker, dependencies);
        }
    }
}
