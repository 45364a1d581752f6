using System.Diagnostics;
using Barnabas.Base.Seams;

namespace Barnabas.Client.Connections;

/// <summary>The system clock. Stateless.</summary>
internal sealed class ClientClock : IClock
{
    public static ClientClock Instance { get; } = new();

    /// <inheritdoc/>
    public long WallMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public long MonotonicUs => (long)(Stopwatch.GetTimestamp() * (1e6 / Stopwatch.Frequency));
}
