using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The SASL state of one connection, including reauthentication. It restricts the allowed requests until the client has authenticated, and
/// is also the timer that closes a connection that takes too long. Owned by the connection's loop.
/// </summary>
internal sealed class SaslAuthenticator : TimerEntry
{
    private readonly Connection _connection;
    private readonly SaslListenerOptions _options;
    private ListenerMechanism? _mechanism;
    private ISaslServer? _server;
    private long _sessionEndUs = long.MaxValue;
    private bool _hasSucceeded;

    /// <summary>Starts the authentication timeout for a new connection.</summary>
    public SaslAuthenticator(Connection connection, SaslListenerOptions options)
    {
        _connection = connection;
        _options = options;
        connection.Loop.Timers.Set(this, connection.Loop.DueIn(options.TimeoutMs));
    }

    /// <summary>Whether the client sends raw SASL messages without request headers, as after SaslHandshake v0.</summary>
    public bool UsesRawMessages { get; private set; }

    /// <summary>Whether the client authenticated with a delegation token.</summary>
    public bool IsDelegationToken { get; private set; }

    /// <summary>The names of the listener's enabled mechanisms.</summary>
    public List<string> Mechanisms => [.. _options.Mechanisms.Select(mechanism => mechanism.Name)];

    /// <summary>Whether a SASL exchange is in progress.</summary>
    public bool IsInProgress => _server is not null;

    /// <summary>Whether the client has not yet started its first SASL exchange.</summary>
    public bool IsNotStarted => _server is null && !_hasSucceeded;

    /// <summary>Whether the client may send SaslHandshake: initially, or to reauthenticate a session that expires.</summary>
    public bool MayBegin => _server is null && (!_hasSucceeded || _sessionEndUs != long.MaxValue);

    /// <summary>Returns the reason why an API is not allowed in the current state, or null if it is allowed.</summary>
    public string? CheckApiAllowed(ApiKey api)
    {
        if (_server is not null)
        {
            return api is ApiKey.SaslAuthenticate or ApiKey.SaslHandshake ? null : $"the client sent {api} during SASL authentication";
        }

        if (api == ApiKey.SaslHandshake)
        {
            return null;
        }

        if (!_hasSucceeded)
        {
            return api == ApiKey.ApiVersions ? null : $"the client sent {api} before authenticating";
        }

        return _connection.Loop.NowUs < _sessionEndUs ? null : "the client's session expired without reauthentication";
    }

    /// <summary>
    /// Begins an exchange. Returns false if the mechanism is not enabled, or differs from the one that the client used before.
    /// </summary>
    public bool TryBegin(string mechanism, bool usesRawMessages)
    {
        var chosen = _options.Mechanisms.FirstOrDefault(offered => offered.Name == mechanism);
        if (chosen is null || (_hasSucceeded && chosen.Name != _mechanism!.Name))
        {
            _options.OnFailure(
                null,
                _connection.RemoteEndPoint.Address,
                mechanism,
                chosen is null
                    ? "the mechanism is not enabled on this listener"
                    : "the client previously authenticated with another mechanism"
            );
            return false;
        }

        (_mechanism, _server, UsesRawMessages) = (chosen, chosen.CreateServer(), usesRawMessages);
        return true;
    }

    /// <summary>Handles a SASL message and completes its request.</summary>
    public void OnMessage(Request request, byte[] message)
    {
        if (_server is null)
        {
            request.Complete(
                new SaslAuthenticateResponse
                {
                    ErrorCode = ErrorCode.IllegalSaslState,
                    ErrorMessage = "SaslAuthenticate request received after successful authentication",
                }
            );
            return;
        }

        OnMessage(request, message, _server, isRetry: false);
    }

    /// <summary>Cancels the timeout when the connection closes.</summary>
    public void OnClosed() => _connection.Loop.Timers.Cancel(this);

    /// <inheritdoc/>
    public override void Fire()
    {
        var reason = $"the client did not authenticate within {_options.TimeoutMs / 1000} s";
        if (_connection.Activity.ClientId is null)
        {
            // A peer without a request is usually a load balancer that checks the port.
            _connection.Close(reason);
        }
        else
        {
            _connection.Reject(reason);
        }
    }

    private void OnMessage(Request request, byte[] message, ISaslServer server, bool isRetry)
    {
        if (_connection.IsClosed)
        {
            request.CompleteWithoutReply();
            return;
        }

        switch (server.Evaluate(message, _connection.Loop.NowWallMs))
        {
            case SaslResult.Challenge more:
                Respond(request, more.Message, lifetimeMs: 0);
                break;
            case SaslResult.Deferred later when !isRetry:
                later.Work(() => _connection.Loop.Post(new ActionTask(() => OnMessage(request, message, server, isRetry: true))));
                break;
            case SaslResult.Accepted accepted when !_hasSucceeded || accepted.Principal == _connection.Principal:
                Accept(request, accepted);
                break;
            case SaslResult.Accepted accepted:
                Reject(
                    request,
                    server,
                    new SaslResult.Rejected($"{_connection.Principal} tried to reauthenticate as another principal")
                    {
                        ClientMessage = $"This connection belongs to {_connection.Principal}. Open a new one for {accepted.Principal}.",
                    }
                );
                break;
            case var result:
                Reject(
                    request,
                    server,
                    result as SaslResult.Rejected ?? new SaslResult.Rejected("the credentials cannot be verified at the moment")
                );
                break;
        }
    }

    private void Accept(Request request, SaslResult.Accepted accepted)
    {
        var validMs =
            accepted.ExpiresAtMs == long.MaxValue ? long.MaxValue : Math.Max(accepted.ExpiresAtMs - _connection.Loop.NowWallMs, 1);
        var sessionMs = Math.Min(validMs, _mechanism!.MaxSessionMs > 0 ? _mechanism.MaxSessionMs : long.MaxValue);
        _sessionEndUs = _connection.Loop.DueIn(sessionMs);
        _connection.Principal = accepted.Principal;
        IsDelegationToken = accepted.IsDelegationToken;
        _hasSucceeded = true;
        _connection.Loop.Timers.Cancel(this);
        _connection.OnAuthenticated();
        Respond(request, accepted.FinalMessage, sessionMs == long.MaxValue ? 0 : sessionMs);
        _server = null;
        UsesRawMessages = false;
    }

    private void Reject(Request request, ISaslServer server, SaslResult.Rejected rejected)
    {
        _options.OnFailure(
            server.ClaimedUser.Length > 0 ? server.ClaimedUser : null,
            _connection.RemoteEndPoint.Address,
            _mechanism!.Name,
            rejected.Reason
        );
        var phase = _hasSucceeded ? "re-authentication" : "authentication";
        var errorMessage = rejected.ClientMessage
            ?? $"Authentication failed: invalid credentials with SASL mechanism {_mechanism.Name}. Check them and retry {phase}.";

        // The delay is the same for every cause, so that it reveals nothing.
        new LoopTimer(_connection.Loop, () =>
        {
            _connection.CloseAfterResponses("authentication failed");
            if (request.HasNoHeader)
            {
                request.CompleteWithoutReply();
            }
            else
            {
                request.Complete(
                    new SaslAuthenticateResponse { ErrorCode = ErrorCode.SaslAuthenticationFailed, ErrorMessage = errorMessage }
                );
            }
        }).Set(_options.FailureDelayMs);
    }

    private static void Respond(Request request, byte[] message, long lifetimeMs)
    {
        if (request.HasNoHeader)
        {
            request.Reply.WriteSpan(message);
            request.Complete();
        }
        else
        {
            request.Complete(
                new SaslAuthenticateResponse
                {
                    ErrorMessage = "",
                    AuthBytes = message,
                    SessionLifetimeMs = lifetimeMs,
                }
            );
        }
    }
}
