using Barnabas.Client.Connections;

namespace Barnabas.Client.Administering;

/// <summary>The time limit and the cancellation token that all requests of one operation share. Immutable.</summary>
internal readonly struct Deadline(long timeoutMs, CancellationToken cancellationToken)
{
    private readonly long _endUs = ClientPlatform.Current.MonotonicUs + (timeoutMs * 1000);

    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>The remaining time. It is at least 1, so that a late request fails with an ordinary timeout.</summary>
    public long RemainingMs => Math.Max((_endUs - ClientPlatform.Current.MonotonicUs) / 1000, 1);
}
