using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Tests the sources of a node's tokens, and their error messages.</summary>
public sealed class TokenSourceTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TokenServer _provider = new();

    [Fact]
    public async Task Provider_issues_a_token_only_for_valid_credentials()
    {
        var config = new NodeTokenConfig
        {
            Endpoint = new Uri(_provider.TokenUrl),
            ClientId = "node",
            ClientSecret = TokenServer.Secret,
            Scope = "a b",
        };
        var (text, problem) = await Fetch(config);
        Assert.Null(problem);
        Assert.True(BearerToken.TryRead(text!, out var token));
        Assert.Equal("node", token.GetString("sub"));
        Assert.EndsWith("grant_type=client_credentials&scope=a+b", Assert.Single(_provider.Requests));
        Assert.Equal(
            (null, $"{_provider.TokenUrl} returned HTTP 401: invalid_client"),
            await Fetch(config with { ClientSecret = "wrong" })
        );
        Assert.Equal(
            (null, $"the response of {_provider.JwksUrl} contains no token"),
            await Fetch(config with { Endpoint = new Uri(_provider.JwksUrl) })
        );
    }

    /// <summary>Kubernetes rewrites token files, and editors add a trailing newline.</summary>
    [Fact]
    public async Task Token_file_is_read_on_every_fetch()
    {
        var config = new NodeTokenConfig { Endpoint = new Uri(_folder.At("token")) };
        Assert.Contains("token", (await Fetch(config)).Problem);
        foreach (var text in (string[])["a.b.c", "d.e.f"])
        {
            File.WriteAllText(_folder.At("token"), text + "\n");
            Assert.Equal((text, null), await Fetch(config));
        }
    }

    public void Dispose()
    {
        _provider.Dispose();
        _folder.Dispose();
    }

    private static Task<(string? Text, string? Problem)> Fetch(NodeTokenConfig config)
    {
        var fetched = new TaskCompletionSource<(string?, string?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        TokenSource.Create(config, SystemClock.Instance)((text, problem) => fetched.SetResult((text, problem)));
        return fetched.Task.WaitAsync(Polling.Limit);
    }
}
