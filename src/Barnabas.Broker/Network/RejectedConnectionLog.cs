using System.Globalization;
using System.Net;

namespace Barnabas.Broker.Network;

/// <summary>
/// Explains why the broker closed a connection, which its client cannot see. It logs at most once a minute per address, because clients
/// reconnect and repeat the request. Any thread may use it.
/// </summary>
internal sealed class RejectedConnectionLog(NetworkLog log)
{
    // The limit is separate from that of failed handshakes, so that one kind of problem does not hide the other.
    private readonly HandshakeFailureLog _limited = new(log);

    /// <summary>Warns that a connection is closed because of what its client sent. Call it on the connection's loop.</summary>
    public void Add(Connection connection, string reason)
    {
        var client = connection.Activity.ClientId is { Length: > 0 } id
            ? $"client ID \"{Sanitize(id).Replace('"', '?')}\""
            : "no client ID";
        _limited.Warn(
            connection.RemoteEndPoint.Address,
            $"listener {connection.Listener.Name} closed the connection from {connection.RemoteEndPoint} ({client}): {Sanitize(reason)}",
            connection.Loop.NowUs
        );
    }

    /// <summary>Warns that a connection is closed before its first request.</summary>
    public void Add(Listener listener, IPAddress address, string reason, long nowUs) =>
        _limited.Warn(address, $"listener {listener.Name} closed the connection from {address}: {reason}", nowUs);

    /// <summary>Replaces the characters with which a client could forge a log line or control a terminal.</summary>
    private static string Sanitize(string text) => string.Concat(text.Select(each => IsPrintable(each) ? each : '?'));

    private static bool IsPrintable(char character) =>
        char.GetUnicodeCategory(character)
            is not (
                UnicodeCategory.Control
                or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator
            );
}
