using Barnabas.Base;

namespace Barnabas.Client.Producing;

/// <summary>
/// The numbers by which a partition's leader knows what it has already: producer id, epoch and sequence. Owned by the client's loop.
/// </summary>
internal sealed class PartitionOrder
{
    private long _producerId = -1;
    private short _epoch;
    private int _next;
    private Batch? _lastAcknowledged, _firstRejected;

    /// <summary>
    /// True when the leader refused a batch because one before it is missing for good: all that is out has to come back, and goes again under
    /// a new epoch, which begins at 0.
    /// </summary>
    public bool HasGap { get; private set; }

    /// <summary>
    /// False until the leader has written a batch under this id and epoch. Before that it takes any sequence number for the first: one batch at
    /// a time, or the second could be it.
    /// </summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>False when the producer has a new id or epoch, which begins here once nothing is out.</summary>
    public bool IsOf(ProducerIdentity identity) => _producerId == identity.ProducerId && _epoch >= identity.Epoch;

    /// <summary>True when there is a gap and no epoch left to begin: it takes another producer id.</summary>
    public bool IsWornOut => HasGap && _epoch == short.MaxValue;

    /// <summary>The leader has written a batch.</summary>
    public void Confirm(Batch batch)
    {
        IsConfirmed |= IsCurrent(batch);
        if (_lastAcknowledged?.IsBefore(batch) != false)
        {
            _lastAcknowledged = batch;
        }

        if (IsBehindRejected(batch))
        {
            _firstRejected = null; // the leader had lost this producer's state, and took any sequence number
        }
    }

    /// <summary>A batch has failed for good. If it is certainly not in the log, neither is any later one of its epoch.</summary>
    public void Abandon(Batch batch)
    {
        if (IsConfirmed && IsCurrent(batch) && !batch.MayBeWritten && !IsBehindRejected(batch) && _lastAcknowledged!.IsBefore(batch))
        {
            _firstRejected = batch;
        }
    }

    /// <summary>A batch before that one will never come.</summary>
    public void Miss() => HasGap = true;

    /// <summary>
    /// Numbers a batch that is sent for the first time, or behind a gap. False when it needs a new number and must not get one: the leader
    /// would not recognize a duplicate, or it would follow a later batch.
    /// </summary>
    /// <param name="batch">The next one of the partition.</param>
    /// <param name="producerId">The client's id.</param>
    /// <param name="epoch">The client's epoch, which the partition may be ahead of.</param>
    /// <param name="isAlone">True when no batch of the partition is out.</param>
    public bool TryNumber(Batch batch, long producerId, short epoch, bool isAlone)
    {
        if (isAlone && (_producerId != producerId || epoch > _epoch))
        {
            (_producerId, _epoch, _next, HasGap, IsConfirmed) = (producerId, epoch, 0, false, false);
        }
        else if (HasGap)
        {
            Check.That(isAlone && _epoch < short.MaxValue);
            (_epoch, _next, HasGap, IsConfirmed) = ((short)(_epoch + 1), 0, false, false);
        }

        if (IsCurrent(batch))
        {
            return true;
        }

        if (batch.Sequence >= 0
            && ((batch.MayBeWritten && !IsBehindRejected(batch)) || (_lastAcknowledged is { } last && batch.IsBefore(last))))
        {
            return false;
        }

        (batch.ProducerId, batch.ProducerEpoch, batch.Sequence, batch.MayBeWritten) = (_producerId, _epoch, _next, false);
        _next = (int)(((long)_next + batch.Count) & int.MaxValue);
        return true;
    }

    private bool IsCurrent(Batch batch) => batch.Sequence >= 0 && batch.ProducerId == _producerId && batch.ProducerEpoch == _epoch;

    private bool IsBehindRejected(Batch batch) => _firstRejected is { } rejected && rejected.ProducerId == batch.ProducerId
        && rejected.ProducerEpoch == batch.ProducerEpoch && rejected.IsBefore(batch);
}
