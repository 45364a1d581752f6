using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>A delegation token, with which programs log in that shall not have a user's password. Immutable.</summary>
/// <param name="Id">The name to log in with.</param>
/// <param name="Key">Its HMAC: in Base64 it is the password.</param>
/// <param name="Owner">As whom one is logged in, such as <c>User:alice</c>.</param>
/// <param name="Requester">Who had it made.</param>
/// <param name="Renewers">Who else may renew it.</param>
/// <param name="Issued">When it was made.</param>
/// <param name="Expires">When it ends unless it is renewed.</param>
/// <param name="Last">When it ends in any case.</param>
internal sealed record TokenInfo(
    string Id, byte[] Key, string Owner, string Requester, IReadOnlyList<string> Renewers, DateTimeOffset Issued, DateTimeOffset Expires, DateTimeOffset Last);

/// <summary>Delegation tokens. Immutable; any thread.</summary>
internal sealed class TokenAdmin
{
    private readonly AdminCalls _calls;

    public TokenAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Makes one.</summary>
    /// <param name="owner">For whom; null for who asks.</param>
    /// <param name="renewers">Who else may renew it.</param>
    /// <param name="lifetimeMs">How long it may be renewed; -1 for as long as the brokers allow.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<TokenInfo> CreateAsync((string Type, string Name)? owner, IEnumerable<(string Type, string Name)> renewers, long lifetimeMs, CancellationToken cancel)
    {
        (string Type, string Name)[] others = [.. renewers];
        var request = new CreateDelegationTokenRequest
        {
            OwnerPrincipalType = owner?.Type, OwnerPrincipalName = owner?.Name, MaxLifetimeMs = lifetimeMs,
            Renewers = [.. others.Select(other => new CreateDelegationTokenRequest.CreatableRenewers { PrincipalType = other.Type, PrincipalName = other.Name })],
        };
        var made = await _calls.AskAsync<CreateDelegationTokenResponse>(
            Target.One, request, "the token", response => (response.ErrorCode, null), _calls.Begin(cancel)).ConfigureAwait(false);
        return new TokenInfo(
            made.TokenId, made.Hmac, $"{made.PrincipalType}:{made.PrincipalName}", $"{made.TokenRequesterPrincipalType}:{made.TokenRequesterPrincipalName}",
            [.. others.Select(other => $"{other.Type}:{other.Name}")], TimeOf(made.IssueTimestampMs), TimeOf(made.ExpiryTimestampMs), TimeOf(made.MaxTimestampMs));
    }

    /// <summary>Those that who asks may see, of some owners or, with null, of all.</summary>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<IReadOnlyList<TokenInfo>> ListAsync(IEnumerable<(string Type, string Name)>? owners, CancellationToken cancel)
    {
        var request = new DescribeDelegationTokenRequest
        {
            Owners = owners?.Select(owner => new DescribeDelegationTokenRequest.DescribeDelegationTokenOwner { PrincipalType = owner.Type, PrincipalName = owner.Name }).ToList(),
        };
        var answer = await _calls.AskAsync<DescribeDelegationTokenResponse>(
            Target.Any, request, "tokens", response => (response.ErrorCode, null), _calls.Begin(cancel)).ConfigureAwait(false);
        return [.. answer.Tokens.Select(token => new TokenInfo(
            token.TokenId, token.Hmac, $"{token.PrincipalType}:{token.PrincipalName}", $"{token.TokenRequesterPrincipalType}:{token.TokenRequesterPrincipalName}",
            [.. token.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")],
            TimeOf(token.IssueTimestamp), TimeOf(token.ExpiryTimestamp), TimeOf(token.MaxTimestamp)))];
    }

    /// <summary>Puts the end of one off; when it is now.</summary>
    /// <param name="key">The token's.</param>
    /// <param name="periodMs">From now; -1 for as long as the brokers do by default.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<DateTimeOffset> RenewAsync(byte[] key, long periodMs, CancellationToken cancel) => TimeOf((await _calls.AskAsync<RenewDelegationTokenResponse>(
        Target.One, new RenewDelegationTokenRequest { Hmac = key, RenewPeriodMs = periodMs }, "the token", response => (response.ErrorCode, null), _calls.Begin(cancel))
        .ConfigureAwait(false)).ExpiryTimestampMs);

    /// <summary>Sets the end of one; when it is now.</summary>
    /// <param name="key">The token's.</param>
    /// <param name="periodMs">From now; -1 ends it at once.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AdminException">The cluster refuses.</exception>
    public async Task<DateTimeOffset> ExpireAsync(byte[] key, long periodMs, CancellationToken cancel) => TimeOf((await _calls.AskAsync<ExpireDelegationTokenResponse>(
        Target.One, new ExpireDelegationTokenRequest { Hmac = key, ExpiryTimePeriodMs = periodMs }, "the token", response => (response.ErrorCode, null), _calls.Begin(cancel))
        .ConfigureAwait(false)).ExpiryTimestampMs);

    private static DateTimeOffset TimeOf(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms);
}
