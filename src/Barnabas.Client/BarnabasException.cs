using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client;

/// <summary>
/// An operation failed because a broker returned an error or did not respond. The message names the broker, the API and the number of
/// attempts, where they are known.
/// </summary>
public class BarnabasException : Exception
{
    internal BarnabasException(CallFailure failure)
        : this(failure.Error, failure.Message, failure.Cause) { }

    /// <summary>Creates the exception, for example in a test double.</summary>
    public BarnabasException(ErrorCode error, string message, Exception? cause = null)
        : base(message, cause) => Error = error;

    /// <summary>
    /// The Kafka error code. It is <see cref="ErrorCode.NetworkException"/> or <see cref="ErrorCode.RequestTimedOut"/> if no broker
    /// responded.
    /// </summary>
    public ErrorCode Error { get; }

    /// <summary>Whether the same call may succeed if it is retried.</summary>
    public bool IsRetriable => Error.IsRetriable();
}
