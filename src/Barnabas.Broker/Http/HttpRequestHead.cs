using System.Text;

namespace Barnabas.Broker.Http;

/// <summary>The parts of an HTTP/1 request line and headers that this server needs. It never reads a body. Immutable.</summary>
/// <param name="Method">The request method.</param>
/// <param name="Path">The path, without host and query.</param>
/// <param name="IsHttp10">Whether the request is HTTP/1.0, which has no chunked encoding.</param>
/// <param name="KeepAlive">Whether another request may follow on the connection.</param>
internal sealed record HttpRequestHead(string Method, string Path, bool IsHttp10, bool KeepAlive)
{
    private const string Http10 = "HTTP/1.0";

    /// <summary>Returns the length of the request line and headers, including the final empty line; 0 if they are incomplete.</summary>
    public static int GetLength(ReadOnlySpan<byte> bytes)
    {
        var end = 0;
        while (bytes[end..].IndexOf((byte)'\n') is >= 0 and var line)
        {
            var isEmpty = line == 0 || (line == 1 && bytes[end] == '\r');
            end += line + 1;

            // Skip leading empty lines, which old clients send after a body.
            if (isEmpty && bytes[..end].ContainsAnyExcept((byte)'\r', (byte)'\n'))
            {
                return end;
            }
        }

        return 0;
    }

    /// <summary>Parses a complete request line and headers. Returns null if they are not valid HTTP/1.</summary>
    public static HttpRequestHead? Parse(ReadOnlySpan<byte> head)
    {
        var lines = Encoding.Latin1.GetString(head).Trim('\r', '\n').Split('\n');
        if (
            lines[0].TrimEnd('\r').Split(' ') is not [{ Length: > 0 } method, { Length: > 0 } target, { Length: 8 } version]
            || !version.StartsWith("HTTP/1.", StringComparison.Ordinal)
        )
        {
            return null;
        }

        var isHttp10 = version == Http10;
        var keepAlive = !isHttp10;
        var hasBody = false;
        foreach (var line in lines.AsSpan(1))
        {
            var colon = line.IndexOf(':');
            if (colon < 1)
            {
                return null;
            }

            var name = line[..colon];
            var value = line[(colon + 1)..].Trim();
            if (name.Equals("Connection", StringComparison.OrdinalIgnoreCase))
            {
                keepAlive = isHttp10
                    ? value.Equals("keep-alive", StringComparison.OrdinalIgnoreCase)
                    : !value.Equals("close", StringComparison.OrdinalIgnoreCase);
            }

            hasBody |=
                name.Equals("Transfer-Encoding", StringComparison.OrdinalIgnoreCase)
                || (name.Equals("Content-Length", StringComparison.OrdinalIgnoreCase) && value != "0");
        }

        // An unread body would be mistaken for the next request, so the connection must close.
        return new HttpRequestHead(method, GetPath(target), isHttp10, keepAlive && !hasBody);
    }

    private static string GetPath(string target)
    {
        if (target.StartsWith("http://", StringComparison.OrdinalIgnoreCase))
        {
            var slash = target.IndexOf('/', "http://".Length);
            target = slash < 0 ? "/" : target[slash..];
        }

        var query = target.IndexOf('?');
        return query < 0 ? target : target[..query];
    }
}
