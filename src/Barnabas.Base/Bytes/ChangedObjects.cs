namespace Barnabas.Base.Bytes;

/// <summary>
/// Counts the replicas and files that have changed, so that a garbage collection can start before they become too many. The collector scans
/// each old object that has stored a reference, so its pause grows with this number even if nothing is allocated.
/// Process-wide and thread-safe.
/// </summary>
public static class ChangedObjects
{
    private static int _period = 1;
    private static int _count;

    /// <summary>The number of different objects that have changed since <see cref="Reset"/>. A concurrent reset can lose a few.</summary>
    public static int Count => Volatile.Read(ref _count);

    /// <summary>Counts an object, unless it is already counted.</summary>
    /// <param name="period">A field of the object, which is initially 0. Only the object's owner may pass it.</param>
    public static void Add(ref int period)
    {
        if (period != _period)
        {
            period = _period;
            Interlocked.Increment(ref _count);
        }
    }

    /// <summary>Starts a new count.</summary>
    public static void Reset()
    {
        Interlocked.Increment(ref _period);
        Volatile.Write(ref _count, 0);
    }
}
