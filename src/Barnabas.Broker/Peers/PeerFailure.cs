namespace Barnabas.Broker.Peers;

/// <summary>
/// The reason that a call over a <see cref="PeerConnection"/> got no response. The request may still have taken effect, unless it was not
/// sent.
/// </summary>
public enum PeerFailure
{
    /// <summary>The call succeeded.</summary>
    None,

    /// <summary>The host name is unknown, or the host does not respond. The request was not sent.</summary>
    Unreachable,

    /// <summary>The host refused the connection, so the peer's process is not running. The request was not sent.</summary>
    Refused,

    /// <summary>Authentication failed. The request was not sent.</summary>
    NotLoggedIn,

    /// <summary>The connection was lost before the response arrived.</summary>
    Disconnected,

    /// <summary>This call, or another on the same connection, timed out.</summary>
    TimedOut,

    /// <summary>The two sides have no version of the API in common. The request was not sent.</summary>
    Unsupported,

    /// <summary>The response is invalid or does not match the request.</summary>
    Malformed,

    /// <summary>The connection was closed locally.</summary>
    Closed,
}
