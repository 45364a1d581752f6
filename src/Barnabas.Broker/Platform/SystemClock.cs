using System.Diagnostics;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform;

/// <summary>
/// A clock backed by a <see cref="TimeProvider"/>: the system's, or a custom one that drives an embedded broker. Immutable.
/// </summary>
public sealed class SystemClock : IClock
{
    private readonly TimeProvider _provider;
    private readonly double _usPerTick;
    private readonly bool _isSystem;

    public SystemClock(TimeProvider provider)
    {
        _provider = provider;
        _isSystem = ReferenceEquals(provider, TimeProvider.System);
        _usPerTick = 1e6 / provider.TimestampFrequency;
    }

    /// <summary>The system clock.</summary>
    public static SystemClock Instance { get; } = new(TimeProvider.System);

    /// <summary>Whether this is the system clock. If it is not, timers must not wait in real time.</summary>
    public bool IsSystem => _isSystem;

    public TimeProvider Provider => _provider;

    /// <inheritdoc/>
    public long WallMs =>
        _isSystem
            ? (DateTime.UtcNow.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond
            : _provider.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public long MonotonicUs => (long)((_isSystem ? Stopwatch.GetTimestamp() : _provider.GetTimestamp()) * _usPerTick);

    /// <inheritdoc/>
    public long TakeCoreWaitUs() => IsSystem ? RunQueueDelay.TakeUs() : 0;
}
