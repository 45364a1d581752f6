using System.Globalization;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>The last transaction of the stream before a position. No other transaction is between the two. Immutable.</summary>
/// <param name="Lsn">The start of its commit record. Before the first transaction, it is the position at which the stream began.</param>
/// <param name="Timestamp">The time of the commit as pgoutput sends it, or 0 before the first transaction.</param>
/// <param name="Publication">The publication, which determines the transactions of the stream.</param>
internal sealed record LastCommit(ulong Lsn, ulong Timestamp, string Publication)
{
    /// <exception cref="ConnectException">The text is not a result of <see cref="ToString"/>.</exception>
    public static LastCommit Parse(string text) =>
        text.Split(' ', 3) is [var lsn, var time, var publication]
        && ulong.TryParse(time, CultureInfo.InvariantCulture, out ulong timestamp)
            ? new LastCommit(LsnPosition.Parse(lsn).Value, timestamp, publication)
            : throw new ConnectException($"The stored position has the invalid fingerprint '{text}'. {Remedies.Reset}");

    public override string ToString() => $"{new LsnPosition(Lsn)} {Timestamp} {Publication}";
}
