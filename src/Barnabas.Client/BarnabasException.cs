using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client;

/// <summary>A broker answered with an error, or not at all. The message names broker, API and attempts.</summary>
public class BarnabasException : Exception
{
    internal BarnabasException(CallFault fault)
        : this(fault.Error, fault.Text, fault.Cause)
    {
    }

    /// <summary>Creates the exception, for example in a test double.</summary>
    public BarnabasException(ErrorCode error, string message, Exception? cause = null)
        : base(message, cause) => Error = error;

    /// <summary>The broker's error; <see cref="ErrorCode.NetworkException"/> or <see cref="ErrorCode.RequestTimedOut"/> when none answered.</summary>
    public ErrorCode Error { get; }

    /// <summary>True when the same call may succeed later without a change.</summary>
    public bool IsRetriable => Error.IsRetriable();
}
