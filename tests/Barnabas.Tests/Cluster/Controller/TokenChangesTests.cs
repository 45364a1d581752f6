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
    private static readonly Principal Alice = new("User", "alice"), Bob = new("User", "bob"), Carol = new("User", "carol");

    private readonly QuorumFixture _fixture = new();

    public TokenChangesTests()
    {
        _fixture.Settings = _fixture.Settings with { Tokens = new TokenSettings(new TokenKeys("k"), 100_000, 10_000) { CheckMs = 7000 } };
        _fixture.Format().Start();
    }

    /// <summary>A lifetime of 2^63 - 1 must not overflow into an expiry before the issue time.</summary>
    [Theory]
    [InlineData(long.MaxValue, 100_000), InlineData(-1, 100_000), InlineData(0, 100_000), InlineData(5000, 5000)]
    public void Token_lifetime_is_capped(long askedMs, long givenMs)
    {
        var made = Create(Alice, askedMs);
        Assert.Equal(
            (ErrorCode.None, givenMs, Math.Min(givenMs, 10_000)),
            (made.ErrorCode, made.MaxTimestampMs - made.IssueTimestampMs, made.ExpiryTimestampMs - made.IssueTimestampMs));
    }

    [Fact]
    public void Only_the_owner_and_renewers_can_renew_or_expire_a_token()
    {
        var made = Create(Alice);
        Assert.Equal(ErrorCode.DelegationTokenOwnerMismatch, Renew(Carol, made.Hmac).ErrorCode);
        Assert.Equal(ErrorCode.DelegationTokenNotFound, Renew(Alice, [1, 2, 3]).ErrorCode);
        _fixture.Host.Advance(8000);
        var renewed = Renew(Bob, made.Hmac, long.MaxValue);
        Assert.Equal((ErrorCode.None, made.ExpiryTimestampMs + 8000), (renewed.ErrorCode, renewed.ExpiryTimestampMs));
        Assert.Equal(ErrorCode.DelegationTokenOwnerMismatch, Expire(Carol, made.Hmac, -1).ErrorCode);
        Assert.Equal(ErrorCode.None, Expire(Alice, made.Hmac, -1).ErrorCode);
        Assert.False(_fixture.Image.Kept.HasTokens);
    }

    [Fact]
    public void Expired_token_cannot_be_renewed_and_is_removed()
    {
        var (made, other) = (Create(Alice), Create(Bob, 100_000));
        Expire(Bob, other.Hmac, long.MaxValue);
        _fixture.Host.Advance(8000);
        _fixture.Host.Advance(2001);
        Assert.Equal(ErrorCode.DelegationTokenExpired, Renew(Alice, made.Hmac).ErrorCode);
        _fixture.Host.Advance(7000);
        Assert.Equal(other.TokenId, Assert.Single(_fixture.Image.Kept.DelegationTokens).TokenId);
    }

    [Fact]
    public void Renewer_must_be_a_user_principal()
    {
        var request = new CreateDelegationTokenRequest { Renewers = [new() { PrincipalType = "Group", PrincipalName = "x" }] };
        Assert.Equal(ErrorCode.InvalidPrincipalType, Ask((machine, decision) => TokenChanges.Decide(machine, request, Alice, decision)).ErrorCode);
    }

    public void Dispose() => _fixture.Dispose();

    private CreateDelegationTokenResponse Create(Principal who, long lifetimeMs = -1) => Ask((machine, decision) => TokenChanges.Decide(
        machine, new CreateDelegationTokenRequest { Renewers = [new() { PrincipalType = "User", PrincipalName = "bob" }], MaxLifetimeMs = lifetimeMs }, who, decision));

    private RenewDelegationTokenResponse Renew(Principal who, byte[] key, long periodMs = -1) => Ask((machine, decision) =>
        TokenChanges.Decide(machine, new RenewDelegationTokenRequest { Hmac = key, RenewPeriodMs = periodMs }, who, decision));

    private ExpireDelegationTokenResponse Expire(Principal who, byte[] key, long periodMs) => Ask((machine, decision) =>
        TokenChanges.Decide(machine, new ExpireDelegationTokenRequest { Hmac = key, ExpiryTimePeriodMs = periodMs }, who, decision));

    private T Ask<T>(Func<ControllerMachine, Decision<MetadataRecord>, T> decide)
    {
        T? answer = default;
        _fixture.Change((machine, decision) => answer = decide(machine, decision));
        return answer!;
    }
}
