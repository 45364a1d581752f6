namespace Barnabas.Base.Seams;

/// <summary>
/// The clock seam. A loop reads it once per task and passes the time down; code that runs in a loop never reads it directly.
/// </summary>
public interface IClock
{
    /// <summary>Milliseconds since the Unix epoch. The value can jump, so use it only for times that are stored or displayed.</summary>
    long WallMs { get; }

    /// <summary>Microseconds since an arbitrary origin. The value never decreases. Use it for timers, timeouts and measurements.</summary>
    long MonotonicUs { get; }

    /// <summary>
    /// Returns how long the calling thread was runnable but waiting for a CPU since its last call, or 0 if unknown. This distinguishes a
    /// slow disk from a busy host.
    /// </summary>
    long TakeCoreWaitUs() => 0;
}
