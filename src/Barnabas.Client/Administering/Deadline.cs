using Barnabas.Client.Connections;

namespace Barnabas.Client.Administering;

/// <summary>The time limit and the cancellation token that all requests of one operation share. Immutable.</summary>
internal readonly struct Deadline(long limitMs, CancellationToken cancel)
{
    private readonly long _endUs = ClientClock.Instance.MonotonicUs + (limitMs * 1000);

    public CancellationToken Cancel => cancel;

    /// <summary>The remaining time. It is at least 1, so that a late request fails with an ordinary timeout.</summary>
    public long LeftMs => Math.Max((_endUs - ClientClock.Instance.MonotonicUs) / 1000, 1);
}
