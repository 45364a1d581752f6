using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages delegation tokens. The client must be authenticated, but not with a delegation token. Immutable.</summary>
public sealed class TokenAdmin
{
    private const short FirstVersionWithOwner = 3;

    private readonly AdminCalls _calls;

    internal TokenAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Creates a delegation token.</summary>
    /// <param name="owner">The owner, such as <c>User:alice</c>, or null for the calling principal.</param>
    /// <param name="renewers">Other principals that may renew the token.</param>
    /// <param name="lifetime">The maximum lifetime, or null for <c>delegation.token.max.lifetime.ms</c>.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    /// <exception cref="ArgumentException">A principal does not have the form <c>Type:name</c>.</exception>
    public async Task<TokenInfo> CreateAsync(
        string? owner = null,
        IReadOnlyCollection<string>? renewers = null,
        TimeSpan? lifetime = null,
        CancellationToken cancel = default
    )
    {
        (string Type, string Name)? ownerPrincipal = owner is null ? null : Split(owner);
        (string Type, string Name)[] renewerPrincipals = [.. (renewers ?? []).Select(Split)];
        CreateDelegationTokenRequest CreateRequest(short version) =>
            new()
            {
                OwnerPrincipalType = ownerPrincipal?.Type ?? (version >= FirstVersionWithOwner ? null : ""),
                OwnerPrincipalName = ownerPrincipal?.Name ?? (version >= FirstVersionWithOwner ? null : ""),
                MaxLifetimeMs = ToMilliseconds(lifetime),
                Renewers =
                [
                    .. renewerPrincipals.Select(renewer => new CreateDelegationTokenRequest.CreatableRenewers
                    {
                        PrincipalType = renewer.Type,
                        PrincipalName = renewer.Name,
                    }),
                ],
            };
        var created = await _calls
            .SendAsync<CreateDelegationTokenResponse>(
                RequestTarget.AnyWithoutHedging,
                CreateRequest,
                "the token",
                response => (response.ErrorCode, null),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return new TokenInfo(
            created.TokenId,
            created.Hmac,
            $"{created.PrincipalType}:{created.PrincipalName}",
            GetRequester(created.TokenRequesterPrincipalType, created.TokenRequesterPrincipalName)
                ?? $"{created.PrincipalType}:{created.PrincipalName}",
            [.. renewerPrincipals.Select(renewer => $"{renewer.Type}:{renewer.Name}")],
            ToTimestamp(created.IssueTimestampMs),
            ToTimestamp(created.ExpiryTimestampMs),
            ToTimestamp(created.MaxTimestampMs)
        );
    }

    /// <summary>Lists the tokens that the calling principal may describe.</summary>
    /// <param name="owners">The owners to filter by, or null for all.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    /// <exception cref="ArgumentException">A principal does not have the form <c>Type:name</c>.</exception>
    public async Task<IReadOnlyList<TokenInfo>> ListAsync(IReadOnlyCollection<string>? owners = null, CancellationToken cancel = default)
    {
        var request = new DescribeDelegationTokenRequest
        {
            Owners = owners
                ?.Select(Split)
                .Select(owner => new DescribeDelegationTokenRequest.DescribeDelegationTokenOwner
                {
                    PrincipalType = owner.Type,
                    PrincipalName = owner.Name,
                })
                .ToList(),
        };
        var reply = await _calls
            .SendAsync<DescribeDelegationTokenResponse>(
                RequestTarget.Any,
                request,
                "tokens",
                response => (response.ErrorCode, null),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return
        [
            .. reply.Tokens.Select(token => new TokenInfo(
                token.TokenId,
                token.Hmac,
                $"{token.PrincipalType}:{token.PrincipalName}",
                GetRequester(token.TokenRequesterPrincipalType, token.TokenRequesterPrincipalName)
                    ?? $"{token.PrincipalType}:{token.PrincipalName}",
                [.. token.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")],
                ToTimestamp(token.IssueTimestamp),
                ToTimestamp(token.ExpiryTimestamp),
                ToTimestamp(token.MaxTimestamp)
            )),
        ];
    }

    /// <summary>Renews a token, and returns its new expiry time.</summary>
    /// <param name="key">The token's <see cref="TokenInfo.Hmac"/>.</param>
    /// <param name="period">The validity from now, or null for <c>delegation.token.expiry.time.ms</c>.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task<DateTimeOffset> RenewAsync(byte[] key, TimeSpan? period = null, CancellationToken cancel = default) =>
        ToTimestamp(
            (
                await _calls
                    .SendAsync<RenewDelegationTokenResponse>(
                        RequestTarget.AnyWithoutHedging,
                        new RenewDelegationTokenRequest { Hmac = key, RenewPeriodMs = ToMilliseconds(period) },
                        "the token",
                        response => (response.ErrorCode, null),
                        _calls.Begin(cancel)
                    )
                    .ConfigureAwait(false)
            ).ExpiryTimestampMs
        );

    /// <summary>Changes the expiry time of a token, and returns it.</summary>
    /// <param name="key">The token's <see cref="TokenInfo.Hmac"/>.</param>
    /// <param name="period">The validity from now, or null to expire the token immediately.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task<DateTimeOffset> ExpireAsync(byte[] key, TimeSpan? period = null, CancellationToken cancel = default) =>
        ToTimestamp(
            (
                await _calls
                    .SendAsync<ExpireDelegationTokenResponse>(
                        RequestTarget.AnyWithoutHedging,
                        new ExpireDelegationTokenRequest { Hmac = key, ExpiryTimePeriodMs = ToMilliseconds(period) },
                        "the token",
                        response => (response.ErrorCode, null),
                        _calls.Begin(cancel)
                    )
                    .ConfigureAwait(false)
            ).ExpiryTimestampMs
        );

    /// <summary>Splits a principal such as <c>User:alice</c> into its type and name.</summary>
    internal static (string Type, string Name) Split(string principal) =>
        principal.IndexOf(':') is > 0 and var colon && colon + 1 < principal.Length
            ? (principal[..colon], principal[(colon + 1)..])
            : throw new ArgumentException($"The principal '{principal}' is not TYPE:NAME. Write it like User:alice.");

    /// <summary>
    /// Returns the principal that requested a token, or null if the response has none. Before Kafka 3.3, the requester is always the owner.
    /// </summary>
    private static string? GetRequester(string type, string name) => type.Length == 0 ? null : $"{type}:{name}";

    private static long ToMilliseconds(TimeSpan? period) => period is { } value ? (long)Math.Ceiling(value.TotalMilliseconds) : -1;

    // A broker can return an expiry time beyond the range of DateTimeOffset.
    private static DateTimeOffset ToTimestamp(long ms) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(ms, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}
