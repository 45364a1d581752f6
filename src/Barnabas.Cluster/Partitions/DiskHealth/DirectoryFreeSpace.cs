namespace Barnabas.Cluster.Partitions.DiskHealth;

/// <summary>
/// Tracks whether clients may append to a directory: the last measured free space above the reserve, minus the bytes written since. Owned
/// by no loop: shards count their writes, log maintenance measures the free space, and any thread may read the result.
/// </summary>
public sealed class DirectoryFreeSpace
{
    private long _availableBytes = long.MaxValue;
    private long _written;
    private long _freeBytes;
    private int _isMeasurementRequested;
    private bool _isFull;
    private volatile bool _isMeasured;

    /// <summary>Whether client appends are accepted. Thread-safe.</summary>
    public bool IsAvailable => Volatile.Read(ref _written) < Volatile.Read(ref _availableBytes);

    /// <summary>Whether even the reserve is used up, so that no partition can be created. Thread-safe.</summary>
    public bool IsFull => Volatile.Read(ref _isFull);

    /// <summary>The free space at the last measurement, including the reserve. Thread-safe.</summary>
    public long FreeBytes
    {
        get => Volatile.Read(ref _freeBytes);
        internal set => Volatile.Write(ref _freeBytes, value);
    }

    /// <summary>Whether the first measurement has ended. Until then, the space counts as unlimited. Thread-safe.</summary>
    internal bool IsMeasured => _isMeasured;

    /// <summary>Called to request an early measurement after many writes. Set once; called on any thread.</summary>
    internal Action? MeasureSoon { get; set; }

    /// <summary>Returns whether client appends would still be accepted after this many more bytes. Thread-safe.</summary>
    internal bool Has(long bytes) => Volatile.Read(ref _written) + bytes < Volatile.Read(ref _availableBytes);

    /// <summary>Records written bytes. Thread-safe.</summary>
    internal void RecordWrite(int bytes)
    {
        var written = Interlocked.Add(ref _written, bytes);

        // Measure again after a quarter of the free space is used: rarely when space is ample, and often when it is low.
        if (
            written > Volatile.Read(ref _availableBytes) / 4
            && MeasureSoon is { } measure
            && Interlocked.Exchange(ref _isMeasurementRequested, 1) == 0
        )
        {
            measure();
        }
    }

    /// <summary>Marks the directory as full until the next measurement.</summary>
    internal void MarkFull()
    {
        Volatile.Write(ref _availableBytes, 0);
        Volatile.Write(ref _isFull, true);
    }

    /// <summary>
    /// Stores a new measurement of the space above the reserve. <paramref name="countedBefore"/> is the value of <see cref="WrittenBytes"/>
    /// before the measurement, which already reflects those bytes.
    /// </summary>
    internal void OnMeasured(long availableBytes, long countedBefore, bool isFull = false)
    {
        Volatile.Write(ref _isFull, isFull);
        Interlocked.Add(ref _written, -countedBefore);
        Volatile.Write(ref _availableBytes, availableBytes);
        Volatile.Write(ref _isMeasurementRequested, 0);
        _isMeasured = true;
    }

    /// <summary>The bytes written since the last measurement. Read this before measuring.</summary>
    internal long WrittenBytes => Volatile.Read(ref _written);
}
