using System.Buffers.Binary;
using System.Text;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>An error that the server returned.</summary>
internal sealed class MySqlServerException(int code, string sqlState, string serverMessage) : Exception($"{serverMessage} (error {code})")
{
    /// <summary>The server's error number, such as 1045 for a wrong password.</summary>
    public int Code { get; } = code;

    /// <summary>The five characters of the SQL state. Empty for an error that precedes the handshake.</summary>
    public string SqlState { get; } = sqlState;

    /// <summary>Whether the same request may succeed later without a change by the operator.</summary>
    public bool IsTransient =>
        Code
            is 1040
                or 1203
                or 1226 // too many connections
                or 1053
                or 1152
                or (>= 1154 and <= 1161)
                or 1184
                or 1927
                or 3169
                or 4031 // shutdown, network failure or killed connection
                or 1037
                or 1041
                or 1135 // out of memory or threads
                or 1047
                or 3032 // the server is not ready, or is offline
                or 1205
                or 1213
                or 1317
                or 1969
                or 3024; // lock timeout, deadlock or interrupted statement

    /// <summary>Parses an ERR packet.</summary>
    public static MySqlServerException Parse(ReadOnlySpan<byte> packet)
    {
        if (packet.Length < 3)
        {
            throw new IOException("the server sent a truncated error packet");
        }

        var hasState = packet.Length >= 9 && packet[3] == '#';
        return new MySqlServerException(
            BinaryPrimitives.ReadUInt16LittleEndian(packet[1..]),
            hasState ? Encoding.ASCII.GetString(packet[4..9]) : "",
            Encoding.UTF8.GetString(packet[(hasState ? 9 : 3)..])
        );
    }
}
