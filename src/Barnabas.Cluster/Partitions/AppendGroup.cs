using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Counts down the shards of one append. Each shard reports, from its own thread, once when its parts are appended and once when they are
/// acknowledged; the last shard to report invokes the corresponding callback. Owned by its creator before <see cref="Arm"/> and after
/// <see cref="OnAcknowledged"/>.
/// </summary>
public abstract class AppendGroup
{
    private const int OneAppend = 1 << 16;

    // The high 16 bits count the shards that have not appended. The low 16 bits count the shards that have not acknowledged, plus one for
    // the last shard to append, so that OnAcknowledged never runs before OnAppended.
    private int _remaining;

    /// <summary>Sets the number of shards that will report.</summary>
    protected void Arm(int shards)
    {
        Check.That(shards is > 0 and < short.MaxValue);
        Volatile.Write(ref _remaining, (shards * OneAppend) + shards + 1);
    }

    internal void ReportAppended(bool acknowledged)
    {
        var remaining = Interlocked.Add(ref _remaining, -OneAppend - (acknowledged ? 1 : 0));
        if (remaining >= OneAppend)
        {
            return;
        }

        if (remaining > 1)
        {
            OnAppended();
        }

        ReportAcknowledged();
    }

    internal void ReportAcknowledged()
    {
        var remaining = Interlocked.Decrement(ref _remaining);
        Check.That(remaining >= 0);
        if (remaining == 0)
        {
            OnAcknowledged();
        }
    }

    /// <summary>
    /// Called when all parts are appended but not yet acknowledged, so that the connection's next request may start. Runs on any thread, at
    /// most once.
    /// </summary>
    protected abstract void OnAppended();

    /// <summary>Called when every part has its result. Runs on any thread, exactly once, after <see cref="OnAppended"/>.</summary>
    protected abstract void OnAcknowledged();
}
