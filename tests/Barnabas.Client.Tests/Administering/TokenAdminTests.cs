using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

/// <summary>Tests the life cycle of delegation tokens.</summary>
[Collection(BrokersCollection.Name)]
public sealed class TokenAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Token_is_created_listed_used_renewed_and_expired(BrokerKind kind)
    {
        await using var admin = CreateAdmin(kind, SecureListeners.User, SecureListeners.Password, isToken: false);
        var token = await admin.Tokens.CreateAsync("User:alice", ["User:me"], TimeSpan.FromHours(8));
        Assert.Equal(
            ("User:alice", "User:me", TimeSpan.FromHours(8)),
            (token.Owner, token.Requester, token.ExpiresAtLatest - token.Issued)
        );

        await UntilListedAsync(admin, 1);
        Assert.Equivalent(token, Assert.Single(await admin.Tokens.ListAsync(["User:alice"])), strict: true);
        Assert.Empty(await admin.Tokens.ListAsync(["User:bob"]));

        await using var tokenClient = CreateAdmin(kind, token.Id, Convert.ToBase64String(token.Hmac), isToken: true);
        await tokenClient.Topics.ListAsync();
        var rejected = await Assert.ThrowsAsync<AdminException>(() => tokenClient.Tokens.CreateAsync());
        Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, rejected.Error);

        var sooner = await admin.Tokens.ExpireAsync(token.Hmac, TimeSpan.FromHours(1));
        var later = await admin.Tokens.RenewAsync(token.Hmac, TimeSpan.FromHours(2));
        Assert.True(token.Issued < sooner && sooner < later && later < token.ExpiresAtLatest);
        Assert.Equal(token.ExpiresAtLatest, await admin.Tokens.RenewAsync(token.Hmac));

        await admin.Tokens.ExpireAsync(token.Hmac);
        await UntilListedAsync(admin, 0);
        await Assert.ThrowsAsync<ArgumentException>(() => admin.Tokens.CreateAsync("alice"));
    }

    // The controller responds before the brokers have applied the change.
    private static Task UntilListedAsync(Admin admin, int count)
    {
        var listed = -1;
        return Polling.Until(() => listed == count, async () => listed = (await admin.Tokens.ListAsync()).Count);
    }

    private Admin CreateAdmin(BrokerKind kind, string name, string password, bool isToken) =>
        new(
            new AdminOptions
            {
                BootstrapServers = $"127.0.0.1:{brokers.Secure(kind).SaslPort}",
                Security =
                {
                    Sasl = SaslMechanism.ScramSha256,
                    Username = name,
                    Password = password,
                    IsDelegationToken = isToken,
                },
            }
        );
}
