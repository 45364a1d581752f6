namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>
/// Reports the next change of one replica to a <see cref="ReplicaChanges"/>, and must then be armed again. A reader that has gone away
/// therefore costs its replicas only one more report. Owned by that reader, except for the internal members.
/// </summary>
/// <param name="replica">The partition.</param>
/// <param name="isFollower">Whether the reader waits for the log end offset instead of the high watermark.</param>
/// <param name="changes">Receives the reports.</param>
/// <param name="subject">The reader's object for the partition, which <see cref="ReplicaChanges.Take"/> returns.</param>
public sealed class ReplicaWatch(Replica replica, bool isFollower, ReplicaChanges changes, object subject)
{
    private volatile ReplicaChanges? _changes = changes;
    private object? _subject = subject;
    private int _isArmed;
    private int _isReported;

    /// <summary>The watched replica.</summary>
    public Replica Replica => replica;

    /// <summary>Whether the reader waits for the log end offset instead of the high watermark.</summary>
    public bool IsFollower => isFollower;

    internal bool IsCanceled => _changes is null;

    internal ReplicaWatch? NextArmed { get; set; }

    internal ReplicaWatch? NextReported { get; set; }

    /// <summary>The length of the replica's list from this watch on.</summary>
    internal int ListLength { get; set; }

    /// <summary>
    /// Ensures that every later change is followed by a report. An earlier change is not reported, so read the replica after this call.
    /// </summary>
    public void Arm()
    {
        if (Volatile.Read(ref _isArmed) == 0)
        {
            _isArmed = 1;
            replica.Watches.Add(this);
        }
    }

    /// <summary>Ends the reports permanently.</summary>
    public void Cancel()
    {
        // The replica may keep this object for a while, but must not keep the reader alive.
        _changes = null;
        _subject = null;
        if (Volatile.Read(ref _isArmed) == 1)
        {
            replica.Watches.OnCanceled(this);
        }
    }

    /// <summary>Reports a change and wakes the reader. The caller has taken this watch from the replica's list.</summary>
    internal void Fire()
    {
        // A reader that still finds the watch armed relies on the report that follows.
        Volatile.Write(ref _isArmed, 0);
        Report()?.Waiters.WakeAll();
    }

    /// <summary>Reports a change without waking the reader. Returns the recipient, or null if the watch is canceled.</summary>
    internal ReplicaChanges? Report()
    {
        var recipient = _changes;
        if (recipient is not null && Interlocked.Exchange(ref _isReported, 1) == 0)
        {
            recipient.Add(this);
        }

        return recipient;
    }

    /// <summary>Allows the next report, and returns the subject unless the watch is canceled.</summary>
    internal object? OnTaken()
    {
        Interlocked.Exchange(ref _isReported, 0);
        return _subject;
    }
}
