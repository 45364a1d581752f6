using System.ComponentModel;
using Barnabas.Base;

namespace Barnabas.Client;

/// <summary>The failure of one item of an admin operation.</summary>
/// <param name="Item">The name of the item, such as <c>orders</c> or <c>orders-3</c>.</param>
/// <param name="Error">The error code.</param>
/// <param name="Message">The broker's message, if any, and the name of the error code.</param>
public sealed record AdminFailure(string Item, ErrorCode Error, string Message)
{
    /// <summary>The unmodified error message of the broker, or null if it sent none.</summary>
    public string? BrokerMessage { get; init; }

    /// <summary>The former name of <see cref="BrokerMessage"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Sentence
    {
        get => BrokerMessage;
        init => BrokerMessage = value;
    }
}

/// <summary>An admin operation failed for some of its items. It succeeded for the items that are not in <see cref="Failures"/>.</summary>
public sealed class AdminException : BarnabasException
{
    /// <summary>Creates the exception, for example in a test double.</summary>
    /// <exception cref="ArgumentException"><paramref name="failures"/> is empty.</exception>
    public AdminException(IReadOnlyList<AdminFailure> failures)
        : base(GetFirstError(failures), Describe(failures)) => Failures = failures;

    /// <summary>The items that failed. <see cref="BarnabasException.Error"/> is the error of the first.</summary>
    public IReadOnlyList<AdminFailure> Failures { get; }

    private static ErrorCode GetFirstError(IReadOnlyList<AdminFailure> failures) =>
        failures is [var first, ..] ? first.Error : throw new ArgumentException("At least one failure is needed.", nameof(failures));

    private static string Describe(IReadOnlyList<AdminFailure> failures)
    {
        const int shown = 5;
        var rest = failures.Count > shown ? $"; and {failures.Count - shown} more" : "";
        return string.Join("; ", failures.Take(shown).Select(failure => $"{failure.Item}: {failure.Message}")) + rest;
    }
}
