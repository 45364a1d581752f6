using Barnabas.Messages;

namespace Barnabas.Cluster.Security.Tokens;

/// <summary>What the record of a delegation token says. Stateless.</summary>
public static class DelegationTokens
{
    /// <summary>True when nobody can log in with it any more.</summary>
    public static bool HasEnded(DelegationTokenRecord token, long nowMs) => Math.Min(token.ExpirationTimestamp, token.MaxTimestamp) < nowMs;

    /// <summary>True for the owner, and for whom he lets prolong it.</summary>
    public static bool IsHandledBy(DelegationTokenRecord token, Principal who) => $"{who}" is var name && (token.Owner == name || token.Renewers.Contains(name));

    /// <summary>A principal as records have it: <c>User:alice</c>.</summary>
    public static Principal PrincipalOf(string text) =>
        text.IndexOf(':') is > 0 and var at ? new Principal(text[..at], text[(at + 1)..]) : new Principal(Principal.UserType, text);
}
