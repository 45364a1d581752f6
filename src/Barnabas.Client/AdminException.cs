using System.ComponentModel;
using Barnabas.Base;

namespace Barnabas.Client;

/// <summary>One of the things that a call named, and why it was not done.</summary>
/// <param name="Item">Its name, such as <c>orders</c> or <c>orders-3</c>.</param>
/// <param name="Error">The broker's error.</param>
/// <param name="Message">What the broker said about it, or the name of the error.</param>
public sealed record AdminFailure(string Item, ErrorCode Error, string Message)
{
    /// <summary>The broker's own sentence, if it said one.</summary>
    public string? BrokerMessage { get; init; }

    /// <summary>The former name of <see cref="BrokerMessage"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? Sentence { get => BrokerMessage; init => BrokerMessage = value; }
}

/// <summary>Some of what a call named was refused or not found. What is not among <see cref="Failures"/> was done.</summary>
public sealed class AdminException : BarnabasException
{
    /// <summary>Creates the exception, for example in a test double.</summary>
    /// <exception cref="ArgumentException"><paramref name="failures"/> is empty.</exception>
    public AdminException(IReadOnlyList<AdminFailure> failures)
        : base(GetFirstError(failures), Describe(failures)) => Failures = failures;

    /// <summary>One for each thing that failed; <see cref="BarnabasException.Error"/> is that of the first.</summary>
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
