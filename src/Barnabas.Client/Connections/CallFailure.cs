using Barnabas.Base;

namespace Barnabas.Client.Connections;

/// <summary>The reason why a request failed. Immutable.</summary>
/// <param name="Error">The closest Kafka error code, which is retriable if another attempt may succeed.</param>
/// <param name="Message">What failed and, if known, what to do. It has no final period.</param>
/// <param name="Cause">The underlying exception.</param>
internal sealed record CallFailure(ErrorCode Error, string Message, Exception? Cause = null)
{
    /// <summary>
    /// Whether the connection was closed routinely, for example because it was idle. The client then reconnects without backoff.
    /// </summary>
    public bool IsExpected { get; init; }
}
