using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The SASL state of one connection, including reauthentication. It restricts the allowed requests until the client has authenticated, and
/// is also the timer that closes a connection that takes too long. Owned by the connection's loop.
/// </summary>
internal sealed class Login : TimerEntry
{
    private readonly Connection _connection;
    private readonly LoginRules _rules;
    private LoginMechanism? _mechanism;
    private ISaslServer? _server;
    private long _endsUs = long.MaxValue;
    private bool _hasSucceeded;

    /// <summary>Starts the authentication timeout for a new connection.</summary>
    public Login(Connection connection, LoginRules rules)
    {
        (_connection, _rules) = (connection, rules);
        connection.Loop.Timers.Set(this, connection.Loop.DueIn(rules.LoginMsMax));
    }

    /// <summary>Whether the client sends raw SASL messages without request headers, as after SaslHandshake v0.</summary>
    public bool TakesBareWords { get; private set; }

    /// <summary>Whether the client authenticated with a delegation token.</summary>
    public bool IsByToken { get; private set; }

    /// <summary>The names of the listener's enabled mechanisms.</summary>
    public List<string> Mechanisms => [.. _rules.Mechanisms.Select(mechanism => mechanism.Name)];

    /// <summary>Whether a SASL exchange is in progress.</summary>
    public bool IsUnderWay => _server is not null;

    /// <summary>Whether the client has not yet started its first SASL exchange.</summary>
    public bool IsAhead => _server is null && !_hasSucceeded;

    /// <summary>Whether the client may send SaslHandshake: initially, or to reauthenticate a session that expires.</summary>
    public bool MayBegin => _server is null && (!_hasSucceeded || _endsUs != long.MaxValue);

    /// <summary>Returns the reason why an API is not allowed in the current state, or null if it is allowed.</summary>
    public string? ProblemOf(ApiKey api)
    {
        if (_server is not null)
        {
            return api is ApiKey.SaslAuthenticate or ApiKey.SaslHandshake ? null : $"the client sent {api} during SASL authentication";
        }

        if (api == ApiKey.SaslHandshake)
        {
            return null;
        }

        return !_hasSucceeded ? api == ApiKey.ApiVersions ? null : $"the client sent {api} before authenticating"
            : _connection.Loop.NowUs < _endsUs ? null : "the client's session expired without reauthentication";
    }

    /// <summary>
    /// Begins an exchange. Returns false if the mechanism is not enabled, or differs from the one that the client used before.
    /// </summary>
    public bool TryBegin(string mechanism, bool takesBareWords)
    {
        var chosen = _rules.Mechanisms.FirstOrDefault(offered => offered.Name == mechanism);
        if (chosen is null || (_hasSucceeded && chosen.Name != _mechanism!.Name))
        {
            _rules.Failed(
                null, _connection.RemoteEndPoint.Address, mechanism, chosen is null ? "the mechanism is not enabled on this listener" : "the client previously authenticated with another mechanism");
            return false;
        }

        (_mechanism, _server, TakesBareWords) = (chosen, chosen.Begin(), takesBareWords);
        return true;
    }

    /// <summary>Handles a SASL message and completes its request.</summary>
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

    /// <summary>Cancels the timeout when the connection closes.</summary>
    public void End() => _connection.Loop.Timers.Cancel(this);

    /// <inheritdoc/>
    public override void Fire() => _connection.Close($"the client did not authenticate within {_rules.LoginMsMax / 1000} s");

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
                Refuse(request, server, new SaslVerdict.Refused($"the connection was authenticated as {_connection.Principal} before")
                {
                    Told = $"Cannot change principals during re-authentication from {_connection.Principal} to {accepted.Who}",
                });
                break;
            case var verdict:
                Refuse(request, server, verdict as SaslVerdict.Refused ?? new SaslVerdict.Refused("the credentials cannot be verified at the moment"));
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

        // The delay is the same for every cause, so that it reveals nothing.
        new LoopTimer(_connection.Loop, () =>
        {
            _connection.CloseWhenAnswered("authentication failed");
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
