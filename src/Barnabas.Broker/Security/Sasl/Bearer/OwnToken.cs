using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>
/// The token with which this node authenticates to other nodes. It is fetched for the first connection and refreshed well before it
/// expires. While the identity provider is unavailable, the last token is used until it expires. Owned by its loop; any thread may call it.
/// </summary>
/// <param name="fetch">Fetches a new token.</param>
/// <param name="config">The refresh schedule and the principal claim.</param>
/// <param name="loop">The owning loop, which never blocks on the provider.</param>
/// <param name="randomness">Adds jitter to the refresh times.</param>
/// <param name="report">Called with a message for the operator when refreshing fails, and when it recovers.</param>
internal sealed class OwnToken(FetchToken fetch, OwnTokenConfig config, Loop loop, Randomness randomness, Action<string> report)
{
    private readonly List<Action<bool>> _waiting = [];
    private Action? _named;
    private LoopTimer? _timer;
    private Held? _held;
    private Supply _told;
    private int _faults;
    private bool _isFetching, _isStopped;

    private enum Supply
    {
        Fine,

        /// <summary>Refreshing fails, but the last token is still valid.</summary>
        Last,

        None,
    }

    /// <summary>The encoded token. Read it only after <see cref="Ask"/> has reported success.</summary>
    public string Text => Volatile.Read(ref _held)!.Text;

    /// <summary>The token's principal name, or null before the first token.</summary>
    public string? User => Volatile.Read(ref _held)?.User;

    private bool IsGood => _held is { } held && loop.NowWallMs < held.EndMs;

    /// <summary>
    /// Fetches a token if necessary, and calls <paramref name="done"/> on the token's loop with whether a valid token is available. During
    /// the backoff after a failure, it calls back immediately.
    /// </summary>
    public void Ask(Action<bool> done) => loop.Post(new ActionTask(() =>
    {
        if (IsGood || _isStopped || (_faults > 0 && !_isFetching))
        {
            done(IsGood);
            return;
        }

        _waiting.Add(done);
        Fetch();
    }));

    /// <summary>Calls <paramref name="named"/> on the token's loop once the first token has been obtained.</summary>
    public void WhenNamed(Action named) => loop.Post(new ActionTask(() =>
    {
        if (_held is not null)
        {
            named();
        }
        else
        {
            _named += named;
        }
    }));

    /// <summary>Stops refreshing. Any thread may call it.</summary>
    public void Stop() => loop.Post(new ActionTask(() =>
    {
        _isStopped = true;
        _timer?.Cancel();
    }));

    private void Fetch()
    {
        if (!_isFetching)
        {
            _isFetching = true;
            fetch((text, problem) => loop.Post(new ActionTask(() => Take(text, problem))));
        }
    }

    private void Take(string? text, string? problem)
    {
        _isFetching = false;
        var held = text is null ? null : Read(text, out problem);
        if (held is not null)
        {
            Volatile.Write(ref _held, held);
            (var named, _named) = (_named, null);
            named?.Invoke();
        }

        _faults = held is null ? _faults + 1 : 0;
        Tell(problem);
        if (!_isStopped)
        {
            (_timer ??= new LoopTimer(loop, Fetch)).Set(held is null ? RetryMs() : RenewalMs(held));
        }

        Action<bool>[] waiting = [.. _waiting];
        _waiting.Clear();
        Array.ForEach(waiting, done => done(IsGood));
    }

    private Held? Read(string text, out string? problem)
    {
        var token = BearerToken.TryRead(text, out var read) ? read : null;
        var (user, endMs) = (token?.Text(config.UserClaim), token?.TimeMs("exp"));
        problem = token is null ? $"{config} did not return a valid token"
            : string.IsNullOrEmpty(user) ? $"the token from {config} has no principal in its claim {config.UserClaim}"
            : endMs is null ? $"the token from {config} has no exp claim"
            : endMs <= loop.NowWallMs ? $"the token from {config} has expired; check that it is renewed and that the clocks are correct" : null;
        return problem is null ? new Held(text, user!, token!.TimeMs("iat") ?? loop.NowWallMs, endMs!.Value) : null;
    }

    // Only state changes are reported, not every retry.
    private void Tell(string? problem)
    {
        var now = problem is null ? Supply.Fine : IsGood ? Supply.Last : Supply.None;
        if (now != _told)
        {
            report(now switch
            {
                Supply.Fine => "this node obtained a new token to authenticate to other nodes",
                Supply.Last => $"cannot refresh the token that authenticates this node to other nodes, retrying; the current token is valid until "
                    + $"{DateTimeOffset.FromUnixTimeMilliseconds(_held!.EndMs):u}: {problem}",
                _ => $"this node has no token to authenticate to other nodes, retrying: {problem}",
            });
        }

        _told = now;
    }

    private long RetryMs() => Math.Min(config.Renewal.RetryMsMax, config.Renewal.RetryMs << Math.Min(_faults - 1, 16));

    /// <summary>Returns the delay until the next refresh, using Kafka's formula so that the keys have the same meaning.</summary>
    private long RenewalMs(Held held)
    {
        var (times, nowMs) = (config.Renewal, loop.NowWallMs);
        var share = times.Share + (times.Jitter * randomness.Next(1000) / 1000);
        var dueMs = nowMs + times.PauseMs + times.ReserveMs > held.EndMs
            ? nowMs + (long)((held.EndMs - nowMs) * share)
            : Math.Clamp(held.StartMs + (long)((held.EndMs - held.StartMs) * share), nowMs + times.PauseMs, held.EndMs - times.ReserveMs);
        return Math.Max(dueMs - nowMs, times.RetryMs);
    }

    private sealed record Held(string Text, string User, long StartMs, long EndMs);
}
