using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.OAuth;

/// <summary>
/// The token with which this node authenticates to other nodes. It is fetched for the first connection and refreshed well before it
/// expires. While the identity provider is unavailable, the last token is used until it expires. Owned by its loop; any thread may call it.
/// </summary>
/// <param name="fetch">Fetches a new token.</param>
/// <param name="config">The refresh schedule and the principal claim.</param>
/// <param name="loop">The owning loop, which never blocks on the provider.</param>
/// <param name="randomness">Adds jitter to the refresh times.</param>
/// <param name="report">Called with a message for the operator when refreshing fails, and when it recovers.</param>
internal sealed class NodeToken(FetchToken fetch, NodeTokenConfig config, Loop loop, Randomness randomness, Action<string> report)
{
    private readonly List<Action<bool>> _waiting = [];
    private Action? _onFirstToken;
    private LoopTimer? _timer;
    private CachedToken? _token;
    private TokenState _reportedState;
    private int _failures;
    private bool _isFetching,
        _isStopped;

    private enum TokenState
    {
        Fresh,

        /// <summary>Refreshing fails, but the last token is still valid.</summary>
        Stale,

        None,
    }

    /// <summary>The encoded token. Read it only after <see cref="EnsureToken"/> has reported success.</summary>
    public string Text => Volatile.Read(ref _token)!.Text;

    /// <summary>The token's principal name, or null before the first token.</summary>
    public string? User => Volatile.Read(ref _token)?.User;

    private bool IsValid => _token is { } cached && loop.NowWallMs < cached.EndMs;

    /// <summary>
    /// Fetches a token if necessary, and calls <paramref name="done"/> on the token's loop with whether a valid token is available. During
    /// the backoff after a failure, it calls back immediately.
    /// </summary>
    public void EnsureToken(Action<bool> done) =>
        loop.Post(
            new ActionTask(() =>
            {
                if (IsValid || _isStopped || (_failures > 0 && !_isFetching))
                {
                    done(IsValid);
                    return;
                }

                _waiting.Add(done);
                Fetch();
            })
        );

    /// <summary>Calls <paramref name="onFirstToken"/> on the token's loop once the first token has been obtained.</summary>
    public void WhenAvailable(Action onFirstToken) =>
        loop.Post(
            new ActionTask(() =>
            {
                if (_token is not null)
                {
                    onFirstToken();
                }
                else
                {
                    _onFirstToken += onFirstToken;
                }
            })
        );

    /// <summary>Stops refreshing. Any thread may call it.</summary>
    public void Stop() =>
        loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                _timer?.Cancel();
            })
        );

    private void Fetch()
    {
        if (!_isFetching)
        {
            _isFetching = true;
            fetch((text, problem) => loop.Post(new ActionTask(() => OnFetched(text, problem))));
        }
    }

    private void OnFetched(string? text, string? problem)
    {
        _isFetching = false;
        var cached = text is null ? null : Read(text, out problem);
        if (cached is not null)
        {
            Volatile.Write(ref _token, cached);
            var onFirstToken = _onFirstToken;
            _onFirstToken = null;
            onFirstToken?.Invoke();
        }

        _failures = cached is null ? _failures + 1 : 0;
        ReportState(problem);
        if (!_isStopped)
        {
            (_timer ??= new LoopTimer(loop, Fetch)).Set(cached is null ? RetryMs() : RenewalMs(cached));
        }

        Action<bool>[] waiting = [.. _waiting];
        _waiting.Clear();
        Array.ForEach(waiting, done => done(IsValid));
    }

    private CachedToken? Read(string text, out string? problem)
    {
        var token = BearerToken.TryRead(text, out var read) ? read : null;
        var user = token?.GetString(config.UserClaim);
        var endMs = token?.GetTimeMs("exp");
        problem = FindProblem(token, user, endMs);
        return problem is null ? new CachedToken(text, user!, token!.GetTimeMs("iat") ?? loop.NowWallMs, endMs!.Value) : null;
    }

    private string? FindProblem(BearerToken? token, string? user, long? endMs)
    {
        if (token is null)
        {
            return $"{config} did not return a valid token";
        }

        if (string.IsNullOrEmpty(user))
        {
            return $"the token from {config} has no principal in its claim {config.UserClaim}";
        }

        if (endMs is null)
        {
            return $"the token from {config} has no exp claim";
        }

        return endMs <= loop.NowWallMs
            ? $"the token from {config} has expired; check that it is renewed and that the clocks are correct"
            : null;
    }

    // Only state changes are reported, not every retry.
    private void ReportState(string? problem)
    {
        var now =
            problem is null ? TokenState.Fresh
            : IsValid ? TokenState.Stale
            : TokenState.None;
        if (now != _reportedState)
        {
            report(
                now switch
                {
                    TokenState.Fresh => "this node obtained a new token to authenticate to other nodes",
                    TokenState.Stale =>
                        $"cannot refresh the token that authenticates this node to other nodes, retrying; the current token is valid until "
                            + $"{DateTimeOffset.FromUnixTimeMilliseconds(_token!.EndMs):u}: {problem}",
                    _ => $"this node has no token to authenticate to other nodes, retrying: {problem}",
                }
            );
        }

        _reportedState = now;
    }

    private long RetryMs() =>
        new RetryBackoff(config.Renewal.RetryMs, config.Renewal.MaxRetryMs, MaxExponent: 16).GetDelayMs(_failures - 1);

    /// <summary>Returns the delay until the next refresh, using Kafka's formula so that the keys have the same meaning.</summary>
    private long RenewalMs(CachedToken cached)
    {
        var renewal = config.Renewal;
        var nowMs = loop.NowWallMs;
        var fraction = renewal.WindowFactor + (renewal.Jitter * randomness.Next(1000) / 1000);
        var dueMs =
            nowMs + renewal.MinPeriodMs + renewal.BufferMs > cached.EndMs
                ? nowMs + (long)((cached.EndMs - nowMs) * fraction)
                : Math.Clamp(
                    cached.StartMs + (long)((cached.EndMs - cached.StartMs) * fraction),
                    nowMs + renewal.MinPeriodMs,
                    cached.EndMs - renewal.BufferMs
                );
        return Math.Max(dueMs - nowMs, renewal.RetryMs);
    }

    private sealed record CachedToken(string Text, string User, long StartMs, long EndMs);
}
