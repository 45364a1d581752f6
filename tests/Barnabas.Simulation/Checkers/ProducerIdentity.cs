using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Checkers;

/// <summary>Verifies that a transactional ID assigns increasing epochs, each to one producer. Owned by the simulator's thread.</summary>
internal sealed class ProducerEpochs(string id)
{
    private const long MaxRequestDelayUs = 3_000_000; // Longer than any request is delayed.

    private readonly List<long> _initSentUs = [];
    private readonly HashSet<(long ProducerId, short Epoch)> _assigned = [];

    /// <summary>The latest producer ID and epoch that any client received.</summary>
    public (long ProducerId, short Epoch) Latest { get; private set; } = (-1, -1);

    /// <summary>Records that an InitProducerId request is being sent, and returns its number.</summary>
    public int OnInitSent(long nowUs)
    {
        _initSentUs.Add(nowUs);
        return _initSentUs.Count - 1;
    }

    /// <summary>Whether another InitProducerId request may have been processed after the one with this number.</summary>
    public bool MayHaveFenced(int initNumber) =>
        initNumber < _initSentUs.Count - 1 || (initNumber > 0 && _initSentUs[initNumber] - _initSentUs[initNumber - 1] < MaxRequestDelayUs);

    /// <summary>Verifies an assigned ID and epoch against the latest pair at the time of the request.</summary>
    public void OnAssigned(long producerId, short epoch, (long ProducerId, short Epoch) latestWhenSent)
    {
        Invariant.EpochsMonotonic.Require(
            IsNewer(producerId, epoch, latestWhenSent),
            $"{id}: epoch {epoch} of producer {producerId} was assigned after {latestWhenSent}"
        );
        Invariant.UniqueProducerEpochs.Require(
            _assigned.Add((producerId, epoch)),
            $"{id}: epoch {epoch} of producer {producerId} was assigned twice"
        );
        Observe(producerId, epoch);
    }

    /// <summary>Records an epoch that a client received.</summary>
    public void Observe(long producerId, short epoch)
    {
        if (IsNewer(producerId, epoch, Latest))
        {
            Latest = (producerId, epoch);
        }
    }

    // Producer IDs are assigned in ascending order.
    private static bool IsNewer(long producerId, short epoch, (long ProducerId, short Epoch) other) =>
        (producerId, epoch).CompareTo(other) > 0;
}

/// <summary>The producer ID and epoch of a transactional producer. Owned by the client.</summary>
internal sealed class ProducerIdentity(SimWorld world, string id, ProducerEpochs epochs)
{
    public string Id => id;

    public ProducerEpochs Epochs => epochs;

    public long ProducerId { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    /// <summary>Whether a newer producer has received its epoch. Every request sent from then on must be rejected.</summary>
    public bool IsFenced => epochs.Latest != (ProducerId, Epoch);

    /// <summary>Adopts the producer ID and epoch from a response.</summary>
    public void Adopt(long producerId, short epoch)
    {
        if (producerId != ProducerId && !world.Metadata.IsAssigned(producerId))
        {
            world.Metadata.OnProducerIdAssigned(producerId);
        }

        (ProducerId, Epoch) = (producerId, epoch);
        Invariant.DecisionCommitted.Require(
            world.Shadows.HasAssigned(producerId, epoch),
            $"{id}: epoch {epoch} of producer {producerId} was assigned before its record was committed"
        );
    }

    /// <summary>Discards the identity, as a producer restart does.</summary>
    public void Reset() => (ProducerId, Epoch) = (-1, -1);
}
