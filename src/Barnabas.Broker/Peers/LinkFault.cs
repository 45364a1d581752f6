namespace Barnabas.Broker.Peers;

/// <summary>Why a call over a <see cref="Link"/> has no answer. It may have taken effect all the same, unless its fault says otherwise.</summary>
public enum LinkFault
{
    /// <summary>There is an answer.</summary>
    None,

    /// <summary>Nobody knows the host, or it does not answer: the call never left.</summary>
    Unreachable,

    /// <summary>The host is there, and nobody listens at the port: the call never left. The peer's process is not running.</summary>
    Refused,

    /// <summary>The peer does not take this node for who it says that it is: the call never left.</summary>
    NotLoggedIn,

    /// <summary>The connection broke before the answer came.</summary>
    Disconnected,

    /// <summary>No answer within the time of the call, or of one before it.</summary>
    TimedOut,

    /// <summary>No version of the API is known to both: the call never left.</summary>
    Unsupported,

    /// <summary>What came is no answer to the call.</summary>
    Malformed,

    /// <summary>The link was closed on this side.</summary>
    Closed,
}
