using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>
/// The token with which this node logs in at others. It is fetched when the first link needs it, and renewed well before it ends; while its provider is
/// away the last one is shown for as long as it is good. Owned by its loop; any thread may ask.
/// </summary>
/// <param name="fetch">Gets a new one.</param>
/// <param name="config">When it is renewed, and which claim names this node.</param>
/// <param name="loop">Owns it; never waits for the provider.</param>
/// <param name="randomness">Spreads the renewals of many nodes.</param>
/// <param name="report">Told, for the operator, when there is no new one, and when there is again.</param>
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

        /// <summary>There is no new one, and the last one is still good.</summary>
        Last,

        None,
    }

    /// <summary>The token, as others are shown it; for whoever was told that it is there.</summary>
    public string Text => Volatile.Read(ref _held)!.Text;

    /// <summary>Whom it names; null before there is one.</summary>
    public string? User => Volatile.Read(ref _held)?.User;

    private bool IsGood => _held is { } held && loop.NowWallMs < held.EndMs;

    /// <summary>
    /// Sees to it that the token is there; <paramref name="done"/> is told on the token's loop whether it is. While it cannot be had that is at once, and the
    /// operator has been told why.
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

    /// <summary>Runs <paramref name="named"/> on the token's loop once there has been one.</summary>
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

    /// <summary>Renews it no more. Any thread.</summary>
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
        problem = token is null ? $"what {config} gives is no token"
            : string.IsNullOrEmpty(user) ? $"the token of {config} names no user in its claim {config.UserClaim}"
            : endMs is null ? $"the token of {config} does not say when it ends"
            : endMs <= loop.NowWallMs ? $"the token of {config} has ended: is it renewed, and are the clocks right?" : null;
        return problem is null ? new Held(text, user!, token!.TimeMs("iat") ?? loop.NowWallMs, endMs!.Value) : null;
    }

    // Once for each turn of things, however often the provider is asked.
    private void Tell(string? problem)
    {
        var now = problem is null ? Supply.Fine : IsGood ? Supply.Last : Supply.None;
        if (now != _told)
        {
            report(now switch
            {
                Supply.Fine => "this node has a new token to log in with at other nodes",
                Supply.Last => $"this node gets no new token to log in with at other nodes, and goes on trying; the last one is good until "
                    + $"{DateTimeOffset.FromUnixTimeMilliseconds(_held!.EndMs):u}: {problem}",
                _ => $"this node has no token to log in with at other nodes, and goes on trying to get one: {problem}",
            });
        }

        _told = now;
    }

    private long RetryMs() => Math.Min(config.Renewal.RetryMsMax, config.Renewal.RetryMs << Math.Min(_faults - 1, 16));

    /// <summary>As Kafka reckons it, so that the keys mean the same.</summary>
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
