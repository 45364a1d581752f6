using Barnabas.Base.Loops;
using Barnabas.Broker.Quotas;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// Charges a connection's requests to its client's quotas, and mutes the connection while the client is over a quota. This mutable struct
/// lives in a field of the connection, so that the request path has no extra indirection; never copy it. Owned by the connection's loop.
/// </summary>
internal struct ConnectionThrottle(NetworkLoop network, Connection connection)
{
    private ClientQuotaAccounts? _allowance;
    private Request? _handling;
    private ActionTimer? _unmute;
    private int _maxMuteMs = (int)(ClientQuotas.MaxThrottleUs / 1000);

    /// <summary>Whether the connection is muted: it starts no requests, and its socket is not read.</summary>
    public readonly bool IsMuted => _unmute is { IsSet: true };

    private readonly Loop Loop => network.Loop;

    /// <summary>Limits muting to half of a group member's session timeout, so that its heartbeats still arrive in time.</summary>
    public void LimitToSession(int sessionTimeoutMs) => _maxMuteMs = Math.Clamp(sessionTimeoutMs / 2, 1, _maxMuteMs);

    /// <summary>Attaches the quotas of the request's principal and client ID to the request.</summary>
    public void Attach(Request request, ClientQuotas quotas) =>
        request.SetQuotas(_allowance = quotas.GetAccounts(_allowance, connection.Principal.Name, request.ClientId, Loop.NowUs));

    /// <summary>Marks the start of a handler call, and returns the start time for <see cref="EndHandling"/>.</summary>
    public long BeginHandling(Request request, ClientQuotaAccounts allowance)
    {
        _handling = request;
        return allowance.RequestTime is null ? 0 : Loop.MeasureUs();
    }

    /// <summary>Records the handler's time, charges produced bytes, and charges the rest if the request is already complete.</summary>
    public void EndHandling(Request request, ClientQuotaAccounts allowance, long startUs)
    {
        _handling = null;
        request.HandledUs = allowance.RequestTime is null ? 0 : Loop.MeasureUs() - startUs;

        // The handler has removed the quotas if the request came from another broker, which is exempt from them.
        if (request.Allowance is null)
        {
            return;
        }

        // The next request would otherwise begin while this one waits for its sync or its followers.
        request.ProduceThrottleUs = request.ApiKey == ApiKey.Produce ? allowance.ChargeProduced(request.FrameBytes, Loop.NowUs) : 0;
        if (request.ProduceThrottleUs > 0)
        {
            Mute(Math.Min(request.ProduceThrottleUs, _maxMuteMs * 1000L));
        }

        if (request.IsDone)
        {
            Charge(request, allowance);
        }
    }

    /// <summary>
    /// Charges a completed request. If its handler is still running, <see cref="EndHandling"/> charges it instead, once its time is known.
    /// </summary>
    public void OnCompleted(Request request, ClientQuotaAccounts allowance)
    {
        if (_handling != request)
        {
            Charge(request, allowance);
        }
    }

    /// <summary>Mutes the connection for at least this many microseconds.</summary>
    public void Mute(long durationUs)
    {
        if (!connection.IsClosed)
        {
            _unmute ??= CreateUnmuteTimer(network, connection);
            Loop.Timers.Set(_unmute, Math.Max(_unmute.IsSet ? _unmute.DueUs : 0, Loop.NowUs + durationUs));
        }
    }

    /// <summary>Cancels the timer when the connection closes.</summary>
    public readonly void Close()
    {
        if (_unmute is not null)
        {
            Loop.Timers.Cancel(_unmute);
        }
    }

    // A separate method, so that the closure is allocated only with the timer.
    private static ActionTimer CreateUnmuteTimer(NetworkLoop network, Connection connection) => new(() => network.MarkDirty(connection));

    // If the request exceeds a quota, its response reports the throttle time and the connection is muted.
    private void Charge(Request request, ClientQuotaAccounts allowance)
    {
        var bytesOut = request.IsThrottledFetch || !request.HasReply ? 0 : request.ReplyParts.TotalBytes;
        var throttleUs = Math.Max(request.ProduceThrottleUs, allowance.Charge(request.ApiKey, bytesOut, request.HandledUs, Loop.NowUs));
        var throttleMs = request.WriteThrottleTime((int)Math.Min((throttleUs + 999) / 1000, _maxMuteMs));
        if (throttleMs > 0)
        {
            connection.Activity.ThrottledMs += Math.Min(throttleMs, _maxMuteMs);
            Mute(Math.Min(throttleMs, _maxMuteMs) * 1000L);
        }
    }
}
