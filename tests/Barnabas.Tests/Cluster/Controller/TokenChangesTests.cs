using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

public sealed class TokenChangesTests : IDisposable
{
    private static readonly Principal Alice = new("User", "alice"),
        Bob = new("User", "bob"),
        Carol = new("User", "carol");

    private readonly QuorumFixture _fixture = new();

    public TokenChangesTests()
    {
        _fixture.Settings = _fixture.Settings with
        {
            Tokens = new TokenSettings(new TokenKeys("k"), 100_000, 10_000) { ExpiryCheckIntervalMs = 7000 },
        };
        _fixture.Format().Start();
    }

    /// <summary>A lifetime of 2^63 - 1 must not overflow into an expiry before the issue time.</summary>
    [Theory]
    [InlineData(long.MaxValue, 100_000), InlineData(-1, 100_000), InlineData(0, 100_000), InlineData(5000, 5000)]
    public void Token_lifetime_is_capped(long requestedMs, long grantedMs)
    {
        var token = Create(Alice, requestedMs);
        Assert.Equal(
            (ErrorCode.None, grantedMs, Math.Min(grantedMs, 10_000)),
            (token.ErrorCode, token.MaxTimestampMs - token.IssueTimestampMs, token.ExpiryTimestampMs - token.IssueTimestampMs)
        );
    }

    [Fact]
    public void Only_the_owner_and_renewers_can_renew_or_expire_a_token()
    {
        var token = Create(Alice);
        Assert.Equal(ErrorCode.DelegationTokenOwnerMismatch, Renew(Carol, token.Hmac).ErrorCode);
        Assert.Equal(ErrorCode.DelegationTokenNotFound, Renew(Alice, [1, 2, 3]).ErrorCode);
        _fixture.Host.Advance(8000);
        var renewed = Renew(Bob, token.Hmac, long.MaxValue);
        Assert.Equal((ErrorCode.None, token.ExpiryTimestampMs + 8000), (renewed.ErrorCode, renewed.ExpiryTimestampMs));
        Assert.Equal(ErrorCode.DelegationTokenOwnerMismatch, Expire(Carol, token.Hmac, -1).ErrorCode);
        Assert.Equal(ErrorCode.None, Expire(Alice, token.Hmac, -1).ErrorCode);
        Assert.False(_fixture.Image.Security.HasTokens);
    }

    [Fact]
    public void Expired_token_cannot_be_renewed_and_is_removed()
    {
        var (token, other) = (Create(Alice), Create(Bob, 100_000));
        Expire(Bob, other.Hmac, long.MaxValue);
        _fixture.Host.Advance(8000);
        _fixture.Host.Advance(2001);
        Assert.Equal(ErrorCode.DelegationTokenExpired, Renew(Alice, token.Hmac).ErrorCode);
        _fixture.Host.Advance(7000);
        Assert.Equal(other.TokenId, Assert.Single(_fixture.Image.Security.DelegationTokens).TokenId);
    }

    [Fact]
    public void Renewer_must_be_a_user_principal()
    {
        var request = new CreateDelegationTokenRequest { Renewers = [new() { PrincipalType = "Group", PrincipalName = "x" }] };
        Assert.Equal(
            ErrorCode.InvalidPrincipalType,
            Decide((stateMachine, decision) => TokenChanges.Decide(stateMachine, request, Alice, decision)).ErrorCode
        );
    }

    public void Dispose() => _fixture.Dispose();

    private CreateDelegationTokenResponse Create(Principal principal, long lifetimeMs = -1) =>
        Decide(
            (stateMachine, decision) =>
                TokenChanges.Decide(
                    stateMachine,
                    new CreateDelegationTokenRequest
                    {
                        Renewers = [new() { PrincipalType = "User", PrincipalName = "bob" }],
                        MaxLifetimeMs = lifetimeMs,
                    },
                    principal,
                    decision
                )
        );

    private RenewDelegationTokenResponse Renew(Principal principal, byte[] key, long periodMs = -1) =>
        Decide(
            (stateMachine, decision) =>
                TokenChanges.Decide(
                    stateMachine,
                    new RenewDelegationTokenRequest { Hmac = key, RenewPeriodMs = periodMs },
                    principal,
                    decision
                )
        );

    private ExpireDelegationTokenResponse Expire(Principal principal, byte[] key, long periodMs) =>
        Decide(
            (stateMachine, decision) =>
                TokenChanges.Decide(
                    stateMachine,
                    new ExpireDelegationTokenRequest { Hmac = key, ExpiryTimePeriodMs = periodMs },
                    principal,
                    decision
                )
        );

    private T Decide<T>(Func<ControllerStateMachine, Decision<MetadataRecord>, T> decide)
    {
        T? response = default;
        _fixture.Change((stateMachine, decision) => response = decide(stateMachine, decision));
        return response!;
    }
}
