using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Checkers;

/// <summary>Verifies that a transactional ID assigns increasing epochs, each to one producer. Owned by the world.</summary>
internal sealed class ProducerEpochs(string id)
{
    private const long OnTheWayUsMax = 3_000_000; // Longer than any request is delayed.

    private readonly List<long> _begunUs = [];
    private readonly HashSet<(long ProducerId, short Epoch)> _given = [];

    /// <summary>The latest producer ID and epoch that any client received.</summary>
    public (long ProducerId, short Epoch) Newest { get; private set; } = (-1, -1);

    /// <summary>Records that an InitProducerId request is being sent, and returns its number.</summary>
    public int Begin(long nowUs)
    {
        _begunUs.Add(nowUs);
        return _begunUs.Count - 1;
    }

    /// <summary>Whether another InitProducerId request may have been processed after the one with this number.</summary>
    public bool MayHaveFenced(int begun) =>
        begun < _begunUs.Count - 1 || (begun > 0 && _begunUs[begun] - _begunUs[begun - 1] < OnTheWayUsMax);

    /// <summary>Verifies an assigned ID and epoch against the latest pair at the time of the request.</summary>
    public void Give(long producerId, short epoch, (long ProducerId, short Epoch) newestThen)
    {
        Invariant.EpochsMonotonic.Require(
            IsNewer(producerId, epoch, newestThen), $"{id}: epoch {epoch} of producer {producerId} was assigned after {newestThen}");
        Invariant.UniqueProducerEpochs.Require(_given.Add((producerId, epoch)), $"{id}: epoch {epoch} of producer {producerId} was assigned twice");
        See(producerId, epoch);
    }

    /// <summary>Records an epoch that a client received.</summary>
    public void See(long producerId, short epoch)
    {
        if (IsNewer(producerId, epoch, Newest))
        {
            Newest = (producerId, epoch);
        }
    }

    // Producer IDs are assigned in ascending order.
    private static bool IsNewer(long producerId, short epoch, (long ProducerId, short Epoch) than) =>
        (producerId, epoch).CompareTo(than) > 0;
}

/// <summary>The producer ID and epoch of a transactional producer. Owned by the client.</summary>
internal sealed class ProducerIdentity(SimWorld world, string id, ProducerEpochs epochs)
{
    public string Id => id;

    public ProducerEpochs Epochs => epochs;

    public long ProducerId { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    /// <summary>Whether a newer producer has received its epoch. Every request sent from then on must be rejected.</summary>
    public bool IsFenced => epochs.Newest != (ProducerId, Epoch);

    /// <summary>Adopts the producer ID and epoch from a response.</summary>
    public void Become(long producerId, short epoch)
    {
        if (producerId != ProducerId && !world.Metadata.Knows(producerId))
        {
            world.Metadata.GaveProducerId(producerId);
        }

        (ProducerId, Epoch) = (producerId, epoch);
        Invariant.DecisionCommitted.Require(
            world.Shadows.HasGiven(producerId, epoch), $"{id}: epoch {epoch} of producer {producerId} was assigned before its record was committed");
    }

    /// <summary>Discards the identity, as a producer restart does.</summary>
    public void Forget() => (ProducerId, Epoch) = (-1, -1);
}
