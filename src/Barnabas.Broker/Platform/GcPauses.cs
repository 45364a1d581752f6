namespace Barnabas.Broker.Platform;

/// <summary>
/// Tracks the longest time for which a garbage collection has stopped the process. The runtime remembers only the latest collection of
/// each kind, so <see cref="GcTrigger"/> takes a sample after each of its own. Thread-safe.
/// </summary>
internal static class GcPauses
{
    private static readonly Lock Gate = new();
    private static TimeSpan _longest;

    /// <summary>Accounts for the latest collections, and returns the longest pause so far.</summary>
    public static TimeSpan Sample()
    {
        lock (Gate)
        {
            foreach (var kind in (ReadOnlySpan<GCKind>)[GCKind.Ephemeral, GCKind.FullBlocking, GCKind.Background])
            {
                foreach (var pause in GC.GetGCMemoryInfo(kind).PauseDurations)
                {
                    _longest = pause > _longest ? pause : _longest;
                }
            }

            return _longest;
        }
    }
}
