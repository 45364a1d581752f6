using System.Diagnostics;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Client.Connections;

/// <summary>The clock, randomness, threads and sockets of all clients in the process. Stateless.</summary>
internal class ClientPlatform : IClock
{
    /// <summary>The operating system. Only the simulator replaces it, in a dedicated process.</summary>
    public static ClientPlatform Current { get; set; } = new();

    /// <summary>A coarse monotonic time in milliseconds, which is cheap enough to read for each record.</summary>
    public static long NowMs => Current.TickCountMs;

    /// <inheritdoc/>
    public virtual long WallMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public virtual long MonotonicUs => (long)(Stopwatch.GetTimestamp() * (1e6 / Stopwatch.Frequency));

    /// <summary>The timers for waits outside a client's loop.</summary>
    public virtual TimeProvider Time => TimeProvider.System;

    public virtual Random Random => Random.Shared;

    protected virtual long TickCountMs => Environment.TickCount64;

    /// <summary>Waits on <see cref="Time"/>.</summary>
    public static Task DelayAsync(long delayMs, CancellationToken cancellationToken = default) =>
        Task.Delay(TimeSpan.FromMilliseconds(delayMs), Current.Time, cancellationToken);

    public virtual Guid CreateGuid() => Guid.NewGuid();

    /// <summary>Starts a client's loop, and returns the action that stops it.</summary>
    public virtual (Loop Loop, Action Stop) StartLoop(string name)
    {
        var thread = new ClientLoopThread(name);
        return (thread.Loop, thread.Stop);
    }

    /// <summary>Establishes a new connection, and transfers its bytes until it closes.</summary>
    public virtual void Connect(Connection connection, string clientId) =>
        new Thread(connection.RunWriter) { Name = $"barnabas to {connection.Broker}", IsBackground = true }.Start();
}
