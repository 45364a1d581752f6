using System.Globalization;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>A log sequence number (LSN). A transaction is before it if its commit record starts at a lower LSN. Immutable.</summary>
internal sealed class LsnPosition(ulong value, LastCommit? last = null) : SourcePosition
{
    public ulong Value { get; } = value;

    /// <summary>What the stream has delivered last before this position, or null if that is not known.</summary>
    public LastCommit? Last => last;

    public override string? Fingerprint => last?.ToString();

    /// <exception cref="ConnectException">The text is not an LSN.</exception>
    public static LsnPosition Parse(string text) =>
        text.Split('/') is [var first, var second]
        && uint.TryParse(first, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint high)
        && uint.TryParse(second, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint low)
            ? new LsnPosition((ulong)high << 32 | low)
            : throw new ConnectException($"'{text}' is not a PostgreSQL position. Write a log sequence number, such as 0/16B3748.");

    public override bool Contains(SourcePosition other) => Value >= ((LsnPosition)other).Value;

    public override bool ContainsTransaction(string transactionId) => Value > Parse(transactionId).Value;

    public override string ToString() => $"{Value >> 32:X}/{(uint)Value:X}";
}
