using System.ComponentModel;
using System.Globalization;
using Barnabas.Base;

namespace Barnabas.Broker.Faults;

/// <summary>
/// A fault to inject into one request, for testing clients. A delay can be combined with any other property, and is applied first.
/// Immutable.
/// </summary>
public sealed record RequestFault
{
    /// <summary>The error that the broker returns instead of executing the request, or null for none.</summary>
    public ErrorCode? Error { get; init; }

    /// <summary>
    /// How long the request is delayed, by the broker's <see cref="TimeProvider"/>. Later requests on the same connection also wait. The
    /// default is zero.
    /// </summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Whether the broker closes the connection without executing the request.</summary>
    public bool DropsConnection { get; init; }

    /// <summary>Whether the broker executes the request, then closes the connection without responding.</summary>
    public bool LosesResponse { get; init; }

    /// <summary>
    /// If set, the broker executes the request, then closes the connection after this many bytes of the response, including the size
    /// prefix.
    /// </summary>
    public int? TruncatesResponseAfterBytes { get; init; }

    /// <summary>Creates a fault that returns an error.</summary>
    /// <typeparam name="TError">Any enum whose values are Kafka error codes, such as that of the client under test.</typeparam>
    /// <param name="error">The error to return.</param>
    /// <exception cref="ArgumentException">The value is not a broker error code; for example, it is a client-local error.</exception>
    public static RequestFault WithError<TError>(TError error)
        where TError : struct, Enum
    {
        var number = Convert.ToInt64(error, CultureInfo.InvariantCulture);
        return number is >= short.MinValue and <= short.MaxValue && Enum.IsDefined((ErrorCode)number)
            ? new RequestFault { Error = (ErrorCode)number }
            : throw new ArgumentException($"{error} ({number}) is not an error code that a broker returns.", nameof(error));
    }

    /// <summary>The former name of <see cref="TruncatesResponseAfterBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int? CutsResponseAfterBytes
    {
        get => TruncatesResponseAfterBytes;
        init => TruncatesResponseAfterBytes = value;
    }
}
