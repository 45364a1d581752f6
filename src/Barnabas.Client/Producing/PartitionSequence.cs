using Barnabas.Base;

namespace Barnabas.Client.Producing;

/// <summary>
/// The producer ID, epoch and next sequence number of one partition, with which its leader detects duplicates. Owned by the client's loop.
/// </summary>
internal sealed class PartitionSequence
{
    private long _producerId = -1;
    private short _epoch;
    private int _next;
    private OutgoingBatch? _lastAcknowledged,
        _firstRejected;

    /// <summary>
    /// Whether the leader rejected a batch because an earlier one failed permanently. All batches in flight must return, and are then
    /// resent under a new epoch, starting at sequence 0.
    /// </summary>
    public bool HasGap { get; private set; }

    /// <summary>
    /// Whether the leader has written a batch under this ID and epoch. Until then, the leader accepts any first sequence number, so only
    /// one batch may be in flight.
    /// </summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>
    /// Whether this partition uses the producer's current ID and epoch. The partition adopts a new ID or epoch once nothing is in flight.
    /// </summary>
    public bool Matches(ProducerIdentity identity) => _producerId == identity.ProducerId && _epoch >= identity.Epoch;

    /// <summary>Whether there is a gap and the epochs are exhausted, so that a new producer ID is needed.</summary>
    public bool IsEpochExhausted => HasGap && _epoch == short.MaxValue;

    /// <summary>Records that the leader has written a batch.</summary>
    public void Confirm(OutgoingBatch batch)
    {
        IsConfirmed |= IsCurrent(batch);
        if (_lastAcknowledged?.IsBefore(batch) != false)
        {
            _lastAcknowledged = batch;
        }

        if (IsAfterRejected(batch))
        {
            _firstRejected = null; // The leader had lost this producer's state, and accepted any sequence number.
        }
    }

    /// <summary>
    /// Records that a batch failed permanently. If the batch is known not to be in the log, no later batch of its epoch can be in the log
    /// either.
    /// </summary>
    public void Abandon(OutgoingBatch batch)
    {
        if (IsConfirmed && IsCurrent(batch) && !batch.MayBeWritten && !IsAfterRejected(batch) && _lastAcknowledged!.IsBefore(batch))
        {
            _firstRejected = batch;
        }
    }

    /// <summary>Records a permanent gap in the sequence numbers.</summary>
    public void MarkGap() => HasGap = true;

    /// <summary>
    /// Assigns a sequence number to a batch that is sent for the first time or after a gap. Returns false if the batch needs a new number,
    /// but renumbering could duplicate it or place it after a later batch.
    /// </summary>
    /// <param name="batch">The next batch of the partition.</param>
    /// <param name="producerId">The client's producer ID.</param>
    /// <param name="epoch">The client's epoch. The partition's epoch can be higher.</param>
    /// <param name="isAlone">Whether no other batch of the partition is in flight.</param>
    public bool TryAssignSequence(OutgoingBatch batch, long producerId, short epoch, bool isAlone)
    {
        if (isAlone && (_producerId != producerId || epoch > _epoch))
        {
            _producerId = producerId;
            _epoch = epoch;
            _next = 0;
            HasGap = false;
            IsConfirmed = false;
        }
        else if (HasGap)
        {
            Check.That(isAlone && _epoch < short.MaxValue);
            _epoch = (short)(_epoch + 1);
            _next = 0;
            HasGap = false;
            IsConfirmed = false;
        }

        if (IsCurrent(batch))
        {
            return true;
        }

        if (
            batch.Sequence >= 0
            && ((batch.MayBeWritten && !IsAfterRejected(batch)) || (_lastAcknowledged is { } last && batch.IsBefore(last)))
        )
        {
            return false;
        }

        batch.ProducerId = _producerId;
        batch.ProducerEpoch = _epoch;
        batch.Sequence = _next;
        batch.MayBeWritten = false;
        _next = (int)(((long)_next + batch.Count) & int.MaxValue);
        return true;
    }

    private bool IsCurrent(OutgoingBatch batch) => batch.Sequence >= 0 && batch.ProducerId == _producerId && batch.ProducerEpoch == _epoch;

    private bool IsAfterRejected(OutgoingBatch batch) =>
        _firstRejected is { } rejected
        && rejected.ProducerId == batch.ProducerId
        && rejected.ProducerEpoch == batch.ProducerEpoch
        && rejected.IsBefore(batch);
}
