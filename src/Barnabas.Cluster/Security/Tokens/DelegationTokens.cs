using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Tokens;

/// <summary>Helpers for delegation token records. Stateless.</summary>
public static class DelegationTokens
{
    /// <summary>Whether the token has expired and can no longer be used to authenticate.</summary>
    public static bool IsExpired(DelegationTokenRecord token, long nowMs) =>
        Math.Min(token.ExpirationTimestamp, token.MaxTimestamp) < nowMs;

    /// <summary>Whether the principal is the token's owner or one of its renewers.</summary>
    public static bool IsOwnerOrRenewer(DelegationTokenRecord token, Principal principal) =>
        $"{principal}" is var name && (token.Owner == name || token.Renewers.Contains(name));

    /// <summary>Parses a principal as it is stored in records: <c>User:alice</c>.</summary>
    public static Principal ParsePrincipal(string text) =>
        text.IndexOf(':') is > 0 and var at ? new Principal(text[..at], text[(at + 1)..]) : new Principal(Principal.UserType, text);
}
