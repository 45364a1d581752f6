using System.Globalization;
using Barnabas.Connect.Capture.MySql.Binlog;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>The last transaction before a position, with which the capture recognizes the history that it has read. Immutable.</summary>
/// <param name="Before">The position from which the server sends this transaction first.</param>
/// <param name="Gtid">The ID of the transaction.</param>
/// <param name="ServerId">The ID of the server from which the transaction was read.</param>
/// <param name="Digest">The digest of the transaction.</param>
internal sealed record LastTransaction(GtidSet Before, Gtid Gtid, uint ServerId, TransactionDigest Digest)
{
    /// <exception cref="FormatException">The text is not a result of <see cref="ToString"/>.</exception>
    public static LastTransaction Parse(string text, bool isMariaDb) =>
        text.Split(' ') is [var before, var gtid, var server, var timestamp, var hash]
            ? new LastTransaction(
                GtidSet.Parse(before, isMariaDb),
                GtidSet.Parse(gtid, isMariaDb).GetLast().First(),
                uint.Parse(server, CultureInfo.InvariantCulture),
                new TransactionDigest(uint.Parse(timestamp, CultureInfo.InvariantCulture), ulong.Parse(hash, CultureInfo.InvariantCulture))
            )
            : throw new FormatException($"'{text}' does not describe a transaction");

    /// <summary>Returns true if another reading of the same GTID has found a different transaction.</summary>
    public bool Contradicts(LastTransaction other) =>
        ServerId == other.ServerId
            ? Digest.Timestamp != other.Digest.Timestamp || Digest.Hash != other.Digest.Hash
            : Digest.Timestamp != other.Digest.Timestamp && Digest.Timestamp != 0 && other.Digest.Timestamp != 0;

    public override string ToString() => $"{Before} {Gtid} {ServerId} {Digest.Timestamp} {Digest.Hash}";
}
