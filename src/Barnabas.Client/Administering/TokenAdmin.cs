using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Delegation tokens, for a client that has logged in, and not with a token. Immutable; any thread.</summary>
public sealed class TokenAdmin
{
    private const short FirstVersionWithOwner = 3;

    private readonly AdminCalls _calls;

    internal TokenAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Makes one.</summary>
    /// <param name="owner">For whom, as <c>User:alice</c>; null for who asks.</param>
    /// <param name="renewers">Who else may renew it.</param>
    /// <param name="lifetime">How long it may be renewed; null for as long as the brokers allow.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    /// <exception cref="ArgumentException">Somebody is not named as <c>User:alice</c> is.</exception>
    public async Task<TokenInfo> CreateAsync(
        string? owner = null, IReadOnlyCollection<string>? renewers = null, TimeSpan? lifetime = null, CancellationToken cancel = default)
    {
        (string Type, string Name)? whose = owner is null ? null : Split(owner);
        (string Type, string Name)[] others = [.. (renewers ?? []).Select(Split)];
        CreateDelegationTokenRequest CreateRequest(short version) => new()
        {
            OwnerPrincipalType = whose?.Type ?? (version >= FirstVersionWithOwner ? null : ""),
            OwnerPrincipalName = whose?.Name ?? (version >= FirstVersionWithOwner ? null : ""),
            MaxLifetimeMs = MsOf(lifetime),
            Renewers = [.. others.Select(other => new CreateDelegationTokenRequest.CreatableRenewers { PrincipalType = other.Type, PrincipalName = other.Name })],
        };
        var made = await _calls.AskAsync<CreateDelegationTokenResponse>(
            Target.One, CreateRequest, "the token", response => (response.ErrorCode, null), _calls.Begin(cancel)).ConfigureAwait(false);
        return new TokenInfo(
            made.TokenId, made.Hmac, $"{made.PrincipalType}:{made.PrincipalName}",
            GetRequester(made.TokenRequesterPrincipalType, made.TokenRequesterPrincipalName)
                ?? $"{made.PrincipalType}:{made.PrincipalName}",
            [.. others.Select(other => $"{other.Type}:{other.Name}")], TimeOf(made.IssueTimestampMs), TimeOf(made.ExpiryTimestampMs), TimeOf(made.MaxTimestampMs));
    }

    /// <summary>Those that who asks may see, of some owners or, with null, of all.</summary>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    /// <exception cref="ArgumentException">Somebody is not named as <c>User:alice</c> is.</exception>
    public async Task<IReadOnlyList<TokenInfo>> ListAsync(IReadOnlyCollection<string>? owners = null, CancellationToken cancel = default)
    {
        var request = new DescribeDelegationTokenRequest
        {
            Owners = owners?.Select(Split)
                .Select(owner => new DescribeDelegationTokenRequest.DescribeDelegationTokenOwner { PrincipalType = owner.Type, PrincipalName = owner.Name }).ToList(),
        };
        var answer = await _calls.AskAsync<DescribeDelegationTokenResponse>(
            Target.Any, request, "tokens", response => (response.ErrorCode, null), _calls.Begin(cancel)).ConfigureAwait(false);
        return [.. answer.Tokens.Select(token => new TokenInfo(
            token.TokenId, token.Hmac, $"{token.PrincipalType}:{token.PrincipalName}",
            GetRequester(token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)
                ?? $"{token.PrincipalType}:{token.PrincipalName}",
            [.. token.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")],
            TimeOf(token.IssueTimestamp), TimeOf(token.ExpiryTimestamp), TimeOf(token.MaxTimestamp)))];
    }

    /// <summary>Puts the end of one off, and returns when it ends.</summary>
    /// <param name="key">The token's.</param>
    /// <param name="period">From now; null for as long as the brokers do by default.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<DateTimeOffset> RenewAsync(byte[] key, TimeSpan? period = null, CancellationToken cancel = default) =>
        TimeOf((await _calls.AskAsync<RenewDelegationTokenResponse>(
            Target.One, new RenewDelegationTokenRequest { Hmac = key, RenewPeriodMs = MsOf(period) }, "the token", response => (response.ErrorCode, null),
            _calls.Begin(cancel)).ConfigureAwait(false)).ExpiryTimestampMs);

    /// <summary>Sets the end of one, and returns when it ends.</summary>
    /// <param name="key">The token's.</param>
    /// <param name="period">From now; null ends it at once.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<DateTimeOffset> ExpireAsync(byte[] key, TimeSpan? period = null, CancellationToken cancel = default) =>
        TimeOf((await _calls.AskAsync<ExpireDelegationTokenResponse>(
            Target.One, new ExpireDelegationTokenRequest { Hmac = key, ExpiryTimePeriodMs = MsOf(period) }, "the token", response => (response.ErrorCode, null),
            _calls.Begin(cancel)).ConfigureAwait(false)).ExpiryTimestampMs);

    /// <summary>The two parts of a name such as <c>User:alice</c>.</summary>
    internal static (string Type, string Name) Split(string principal) => principal.IndexOf(':') is > 0 and var at && at + 1 < principal.Length
        ? (principal[..at], principal[(at + 1)..]) : throw new ArgumentException($"expected a string in format principalType:principalName but got {principal}");

    /// <summary>Null from brokers before Kafka 3.3, where only its owner can request a token.</summary>
    private static string? GetRequester(string type, string name) => type.Length == 0 ? null : $"{type}:{name}";

    private static long MsOf(TimeSpan? period) => period is { } some ? (long)Math.Ceiling(some.TotalMilliseconds) : -1;

    // Brokers may let a token live beyond the last year of the calendar.
    private static DateTimeOffset TimeOf(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(ms, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}
