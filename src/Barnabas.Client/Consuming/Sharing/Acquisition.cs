using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>The acknowledgements of one acquisition that one request carries. Immutable.</summary>
/// <param name="Acquisition">The acquisition.</param>
/// <param name="Ranges">The ranges for the request.</param>
/// <param name="Reported">The part of the ranges that concerns records which the application has received.</param>
internal sealed record Acknowledgements(Acquisition Acquisition, List<AcknowledgedRange> Ranges, List<AcknowledgedRange> Reported);

/// <summary>
/// Tracks acquired records from their arrival until their acknowledgements are sent. A record's state only moves forward, and any thread
/// may move it: buffered, delivered, acknowledged, sent. The lock's times are owned by the client's loop.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "The token source has no timer or wait handle.")]
internal sealed class Acquisition
{
    // The other states are the values of AcknowledgeType. A returned record is released without having been delivered.
    private const int Buffered = 0,
        Delivered = -1,
        Returned = -2,
        Sent = -3;

    private readonly int[] _states;
    private readonly CancellationTokenSource _lost = new();
    private CallFailure? _failure;
    private long _lastProgressMs = ClientPlatform.NowMs;
    private int _nextToDeliver,
        _sentCount;
    private bool _hasUnsentMissing;

    public Acquisition(AcquiredRecords records, ShareConsumerCore owner)
    {
        Records = records;
        Owner = owner;
        _states = new int[records.Records.Count];
        _hasUnsentMissing = records.Missing.Count > 0;
        Run = new PartitionRun(records.Partition.TopicPartition, 0, -1) { Acquisition = this };
    }

    public AcquiredRecords Records { get; }

    public ShareConsumerCore Owner { get; }

    /// <summary>The link from a <see cref="ConsumeRecord{TKey,TValue}"/> to this object.</summary>
    public PartitionRun Run { get; }

    /// <summary>Why the locks were lost, or null while they are held.</summary>
    public CallFailure? Failure => Volatile.Read(ref _failure);

    /// <summary>Canceled when the locks are lost.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>When the locks have certainly expired at the broker, in monotonic microseconds.</summary>
    public long ExpiresUs { get; set; }

    /// <summary>When to renew the locks automatically, in monotonic microseconds.</summary>
    public long RenewAtUs { get; set; }

    /// <summary>Whether the application has requested a renewal that is not sent yet.</summary>
    public bool IsRenewalRequested { get; set; }

    /// <summary>The time since a record was last delivered or renewed by the application.</summary>
    public long IdleMs => ClientPlatform.NowMs - Volatile.Read(ref _lastProgressMs);

    /// <summary>The index of the record that <see cref="TryDeliver"/> claims next. Only the read loop reads it.</summary>
    public int NextToDeliver => _nextToDeliver;

    /// <summary>Whether a record may still be delivered.</summary>
    public bool HasBuffered => Failure is null && Volatile.Read(ref _nextToDeliver) < _states.Length && _states[^1] == Buffered;

    /// <summary>Whether <see cref="Collect"/> would return acknowledgements.</summary>
    public bool HasUnsent => _hasUnsentMissing || Array.Exists(_states, state => state is Returned or > 0);

    /// <summary>Whether every offset's acknowledgement has been collected.</summary>
    public bool IsFinished => !_hasUnsentMissing && _sentCount == _states.Length;

    /// <summary>Claims the next record for the application. Only the read loop calls it.</summary>
    public bool TryDeliver(out int index)
    {
        index = _nextToDeliver;
        if (Failure is not null || index == _states.Length || !TryMove(index, Buffered, Delivered))
        {
            return false;
        }

        Volatile.Write(ref _nextToDeliver, index + 1);
        NoteProgress();
        return true;
    }

    public void NoteProgress() => Volatile.Write(ref _lastProgressMs, ClientPlatform.NowMs);

    public bool IsUnacknowledged(int index) => Volatile.Read(ref _states[index]) == Delivered;

    /// <summary>Accepts, releases or rejects a delivered record. Returns false if it already has an acknowledgement.</summary>
    public bool TryAcknowledge(int index, AcknowledgeType type)
    {
        if (!TryMove(index, Delivered, (int)type))
        {
            return false;
        }

        Owner.OnAcknowledged(this);
        return true;
    }

    /// <summary>Releases the records that were not delivered and, optionally, the delivered ones that have no acknowledgement.</summary>
    public void Release(bool includesDelivered)
    {
        for (var index = _states.Length - 1; index >= 0; index--)
        {
            if (!TryMove(index, Buffered, Returned) && includesDelivered)
            {
                TryMove(index, Delivered, (int)AcknowledgeType.Release);
            }
        }
    }

    /// <summary>Notes that the broker no longer accepts acknowledgements for these records.</summary>
    public void Lose(CallFailure failure)
    {
        // A full fence: an acknowledgement on another thread either sees the failure, or is seen by the next Collect.
        if (Interlocked.CompareExchange(ref _failure, failure, null) is null && !IsFinished)
        {
            _ = _lost.CancelAsync();
        }
    }

    /// <summary>Takes the acknowledgements that are not sent yet. Returns null if there are none.</summary>
    public Acknowledgements? Collect()
    {
        var found = new Acknowledgements(this, _hasUnsentMissing ? [.. Records.Missing] : [], []);
        _hasUnsentMissing = false;
        for (var index = 0; index < _states.Length; index++)
        {
            if (Volatile.Read(ref _states[index]) is (Returned or > 0) and var state)
            {
                _states[index] = Sent;
                _sentCount = _sentCount + 1;
                Add(found, index, state == Returned ? AcknowledgeType.Release : (AcknowledgeType)state, isReported: state != Returned);
            }
        }

        return found.Ranges.Count > 0 ? found : null;
    }

    /// <summary>Returns renewals for all records without an acknowledgement, or null if there are none.</summary>
    public Acknowledgements? CollectRenewals()
    {
        var found = new Acknowledgements(this, [], []);
        IsRenewalRequested = false;
        RenewAtUs = long.MaxValue;
        for (var index = 0; index < _states.Length; index++)
        {
            if (Volatile.Read(ref _states[index]) is (Buffered or Delivered) and var state)
            {
                Add(found, index, AcknowledgeType.Renew, isReported: state == Delivered);
            }
        }

        return found.Ranges.Count > 0 ? found : null;
    }

    private static void Append(List<AcknowledgedRange> ranges, long offset, sbyte type)
    {
        if (ranges is [.., var last] && last.Type == type && last.Last + 1 == offset)
        {
            ranges[^1] = last with { Last = offset };
        }
        else
        {
            ranges.Add(new AcknowledgedRange(offset, offset, type));
        }
    }

    private void Add(Acknowledgements found, int index, AcknowledgeType type, bool isReported)
    {
        Append(found.Ranges, Records.Records[index].Offset, (sbyte)type);
        if (isReported)
        {
            Append(found.Reported, Records.Records[index].Offset, (sbyte)type);
        }
    }

    private bool TryMove(int index, int from, int to) => Interlocked.CompareExchange(ref _states[index], to, from) == from;
}
