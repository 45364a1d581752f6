using System.Globalization;
using System.Net;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Parses <c>SCHEME://USER[:PASSWORD]@HOST[:PORT][,HOST[:PORT]...][/DATABASE]</c>. Stateless.</summary>
internal static class SourceUrl
{
    private const string Example = "write mysql://USER@HOST:PORT, mariadb://USER@HOST:PORT or postgresql://USER@HOST:PORT/DATABASE";

    /// <summary>Parses a URL. Without <paramref name="tls"/>, TLS is off for a loopback host, and fully verified for any other.</summary>
    /// <exception cref="FormatException">The URL is invalid. The message omits it, because it may contain a password.</exception>
    public static SourceSettings Parse(string url, SourceTls? tls)
    {
        var parts = url.Split("://", 2);
        var kind =
            parts.Length < 2
                ? null
                : parts[0].ToLowerInvariant() switch
                {
                    "mysql" => SourceKind.MySql,
                    "mariadb" => SourceKind.MariaDb,
                    "postgresql" or "postgres" => SourceKind.PostgreSql,
                    _ => (SourceKind?)null,
                };
        if (kind is null)
        {
            throw new FormatException($"the URL has no supported scheme; {Example}");
        }

        // The last @ ends the credentials, so that an unescaped password is never mistaken for a host and logged.
        var at = parts[1].LastIndexOf('@');
        var credentials = parts[1][..Math.Max(at, 0)].Split(':', 2);
        if (credentials[0].Length == 0)
        {
            throw new FormatException($"the URL has no user; {Example}");
        }

        if (
            parts[1].IndexOfAny(['?', '#'], at) >= 0
            || credentials[0].Contains('?')
            || parts[1].Contains("password=", StringComparison.OrdinalIgnoreCase)
        )
        {
            throw new FormatException("the URL has parameters; use source.password, source.tls and source.tls.ca instead");
        }

        var location = parts[1][(at + 1)..].Split('/', 2);
        var database = location is [_, { Length: > 0 } path] ? Uri.UnescapeDataString(path) : null;
        if ((kind == SourceKind.PostgreSql) != (database is not null))
        {
            throw new FormatException(
                database is null
                    ? "the URL has no database; write postgresql://USER@HOST:PORT/DATABASE"
                    : "the URL names a database, but a binlog covers the whole server; remove the database, and select it with tables"
            );
        }

        return new SourceSettings
        {
            Kind = kind.Value,
            Hosts = [.. location[0].Split(',').Select(host => ParseHost(host.Trim(), kind == SourceKind.PostgreSql ? 5432 : 3306, tls))],
            User = Uri.UnescapeDataString(credentials[0]),
            Password = credentials is [_, var password] ? Uri.UnescapeDataString(password) : "",
            Database = database,
        };
    }

    private static SourceHost ParseHost(string text, int port, SourceTls? tls)
    {
        var host = text;
        if (text.LastIndexOf(':') is >= 0 and var colon && colon > text.LastIndexOf(']'))
        {
            host = text[..colon];
            if (!int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port) || port is < 1 or > 65535)
            {
                throw new FormatException("a port of the URL is not a number from 1 to 65535");
            }
        }

        var isBracketed = host is ['[', .., ']'];
        host = isBracketed ? Uri.UnescapeDataString(host[1..^1]) : host;
        var type = Uri.CheckHostName(host);
        if (type == UriHostNameType.Unknown || isBracketed != (type == UriHostNameType.IPv6))
        {
            throw new FormatException("a host of the URL is invalid; write a name, an IPv4 address, or an IPv6 address in brackets");
        }

        var isLoopback =
            host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));
        return new SourceHost(host, port, tls ?? (isLoopback ? SourceTls.Off : SourceTls.VerifyFull));
    }
}
