using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// How far one connection has come in showing who it is, and what it may ask for until then. It may have to show it again while it goes on. The timer
/// that it is itself ends connections which take too long. Owned by the connection's loop.
/// </summary>
internal sealed class Login : TimerEntry
{
    private readonly Connection _connection;
    private readonly LoginRules _rules;
    private LoginMechanism? _mechanism;
    private ISaslServer? _server;
    private long _endsUs = long.MaxValue;
    private bool _hasSucceeded;

    /// <summary>A client has connected.</summary>
    public Login(Connection connection, LoginRules rules)
    {
        (_connection, _rules) = (connection, rules);
        connection.Loop.Timers.Set(this, connection.Loop.DueIn(rules.LoginMsMax));
    }

    /// <summary>True while all that comes is what the client says to log in, without headers.</summary>
    public bool TakesBareWords { get; private set; }

    /// <summary>True when the client has logged in with a delegation token.</summary>
    public bool IsByToken { get; private set; }

    /// <summary>The ways that the listener offers.</summary>
    public List<string> Mechanisms => [.. _rules.Mechanisms.Select(mechanism => mechanism.Name)];

    /// <summary>True between the choice and its end.</summary>
    public bool IsUnderWay => _server is not null;

    /// <summary>True when the client has said nothing yet of who it is.</summary>
    public bool IsAhead => _server is null && !_hasSucceeded;

    /// <summary>True when the client may choose a way to log in: once, and again where its session ends.</summary>
    public bool MayBegin => _server is null && (!_hasSucceeded || _endsUs != long.MaxValue);

    /// <summary>Why the client must not ask for this now; null when it may.</summary>
    public string? ProblemOf(ApiKey api)
    {
        if (_server is not null)
        {
            return api is ApiKey.SaslAuthenticate or ApiKey.SaslHandshake ? null : $"it asks for {api} in the middle of its login";
        }

        if (api == ApiKey.SaslHandshake)
        {
            return null;
        }

        return !_hasSucceeded ? api == ApiKey.ApiVersions ? null : $"it asks for {api} and has not logged in"
            : _connection.Loop.NowUs < _endsUs ? null : "its session has ended, and it has not logged in again";
    }

    /// <summary>The client has chosen a way; false where there is none of that name, and whoever has logged in keeps to his.</summary>
    public bool TryBegin(string mechanism, bool takesBareWords)
    {
        var chosen = _rules.Mechanisms.FirstOrDefault(offered => offered.Name == mechanism);
        if (chosen is null || (_hasSucceeded && chosen.Name != _mechanism!.Name))
        {
            _rules.Failed(
                null, _connection.RemoteEndPoint.Address, mechanism, chosen is null ? "this listener does not offer that" : "it has logged in by another way before");
            return false;
        }

        (_mechanism, _server, TakesBareWords) = (chosen, chosen.Begin(), takesBareWords);
        return true;
    }

    /// <summary>The client says something, if it has chosen a way; the request is answered here.</summary>
    public void Hear(Request request, byte[] words)
    {
        if (_server is null)
        {
            request.Complete(new SaslAuthenticateResponse
            {
                ErrorCode = ErrorCode.IllegalSaslState, ErrorMessage = "SaslAuthenticate request received after successful authentication",
            });
            return;
        }

        Hear(request, words, _server, isLate: false);
    }

    /// <summary>The connection has gone.</summary>
    public void End() => _connection.Loop.Timers.Cancel(this);

    /// <inheritdoc/>
    public override void Fire() => _connection.Close($"it has not logged in within {_rules.LoginMsMax / 1000} s");

    private void Hear(Request request, byte[] words, ISaslServer server, bool isLate)
    {
        if (_connection.IsClosed)
        {
            request.CompleteWithoutReply();
            return;
        }

        switch (server.Hear(words, _connection.Loop.NowWallMs))
        {
            case SaslVerdict.More more:
                Answer(request, more.Answer, lifetimeMs: 0);
                break;
            case SaslVerdict.Later later when !isLate:
                later.Work(() => _connection.Loop.Post(new ActionTask(() => Hear(request, words, server, isLate: true))));
                break;
            case SaslVerdict.Accepted accepted when !_hasSucceeded || accepted.Who == _connection.Principal:
                Accept(request, accepted);
                break;
            case SaslVerdict.Accepted accepted:
                Refuse(request, server, new SaslVerdict.Refused($"it was {_connection.Principal} before")
                {
                    Told = $"Cannot change principals during re-authentication from {_connection.Principal} to {accepted.Who}",
                });
                break;
            case var verdict:
                Refuse(request, server, verdict as SaslVerdict.Refused ?? new SaslVerdict.Refused("what it shows cannot be judged now"));
                break;
        }
    }

    private void Accept(Request request, SaslVerdict.Accepted accepted)
    {
        var goodMs = accepted.ExpiresAtMs == long.MaxValue ? long.MaxValue : Math.Max(accepted.ExpiresAtMs - _connection.Loop.NowWallMs, 1);
        var sessionMs = Math.Min(goodMs, _mechanism!.SessionMsMax > 0 ? _mechanism.SessionMsMax : long.MaxValue);
        _endsUs = _connection.Loop.DueIn(sessionMs);
        _connection.Principal = accepted.Who;
        (IsByToken, _hasSucceeded) = (accepted.IsByToken, true);
        _connection.Loop.Timers.Cancel(this);
        _connection.LoggedIn();
        Answer(request, accepted.Answer, sessionMs == long.MaxValue ? 0 : sessionMs);
        (_server, TakesBareWords) = (null, false);
    }

    private void Refuse(Request request, ISaslServer server, SaslVerdict.Refused refused)
    {
        _rules.Failed(server.Claimed.Length > 0 ? server.Claimed : null, _connection.RemoteEndPoint.Address, _mechanism!.Name, refused.Reason);
        var which = _hasSucceeded ? "re-authentication" : "authentication";
        var told = refused.Told ?? $"Authentication failed during {which} due to invalid credentials with SASL mechanism {_mechanism.Name}";

        // Everybody waits as long, whatever was wrong.
        new LoopTimer(_connection.Loop, () =>
        {
            _connection.CloseWhenAnswered("it has failed to log in");
            if (request.HasNoHeader)
            {
                request.CompleteWithoutReply();
            }
            else
            {
                request.Complete(new SaslAuthenticateResponse { ErrorCode = ErrorCode.SaslAuthenticationFailed, ErrorMessage = told });
            }
        }).Set(_rules.FailureDelayMs);
    }

    private static void Answer(Request request, byte[] words, long lifetimeMs)
    {
        if (request.HasNoHeader)
        {
            request.Reply.WriteSpan(words);
            request.Complete();
        }
        else
        {
            request.Complete(new SaslAuthenticateResponse { ErrorMessage = "", AuthBytes = words, SessionLifetimeMs = lifetimeMs });
        }
    }
}
