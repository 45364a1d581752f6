using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Tests how a node obtains its own OAuth token, with a manual clock and a provider that responds on demand.</summary>
public sealed class NodeTokenTests
{
    private const long HourMs = 3_600_000;

    private readonly PumpHost _host = new();
    private readonly List<string> _reports = [];
    private readonly List<Action<string?, string?>> _pendingRequests = [];
    private readonly NodeToken _token;

    public NodeTokenTests()
    {
        var config = new NodeTokenConfig { Endpoint = new Uri("https://id.example.org/token"), ClientSecret = "s3cret" };
        _token = new NodeToken(_pendingRequests.Add, config, new Loop("token", _host, _host), new Randomness(1), _reports.Add);
    }

    /// <summary>All inter-node connections start concurrently, and the provider may be slow.</summary>
    [Fact]
    public void Concurrent_callers_share_one_request_and_a_cached_token_needs_none()
    {
        var result = new List<bool>();
        for (var i = 0; i < 3; i++)
        {
            _token.EnsureToken(result.Add);
        }

        _host.Pump();
        Assert.Empty(result);
        Respond(Token("node", HourMs));
        Assert.Equal([true, true, true], result);
        Assert.Equal("node", _token.User);
        Assert.True(HasToken());
        Assert.Empty(_pendingRequests);
    }

    [Fact]
    public void Token_is_renewed_at_80_percent_of_its_lifetime_or_five_minutes_before_expiry()
    {
        foreach (
            var (lifeMs, fromMs, toMs) in ((long, long, long)[])
                [(HourMs, HourMs * 80 / 100, HourMs * 85 / 100), (10 * 60_000, 5 * 60_000, 5 * 60_000), (60_000, 48_000, 51_000)]
        )
        {
            if (_token.User is null)
            {
                _token.EnsureToken(_ => { });
                _host.Pump();
            }

            Respond(Token("node", lifeMs));
            _host.Advance(fromMs - 1_000);
            Assert.Empty(_pendingRequests);
            _host.Advance(toMs - fromMs + 2_000);
            Assert.Single(_pendingRequests);
        }
    }

    [Fact]
    public void Token_stays_in_use_during_a_provider_outage_which_is_logged_once()
    {
        _token.EnsureToken(_ => { });
        _host.Pump();
        Respond(Token("node", HourMs));
        var (first, attempts) = (_token.Text, 0);
        for (var passedMs = 0L; passedMs < HourMs + 60_000; passedMs += 5_000)
        {
            _host.Advance(5_000);
            if (_pendingRequests.Count > 0)
            {
                attempts++;
                Respond(null, $"it is away, {attempts}");
            }

            Assert.Equal(passedMs + 5_000 < HourMs, HasToken());
        }

        Assert.InRange(attempts, 20, 400);
        Assert.Equal(2, _reports.Count);
        Assert.Contains("the current token is valid until 2023-11-14 23:13:20Z: it is away, 1", _reports[0]);
        Assert.Contains("has no token to authenticate", _reports[1]);

        _host.Advance(10_000);
        Respond(Token("node", HourMs));
        Assert.True(HasToken());
        Assert.NotEqual(first, _token.Text);
        Assert.Contains("obtained a new token", _reports[2]);
        Assert.DoesNotContain(_reports, report =>
            report.Contains("s3cret", StringComparison.Ordinal) || report.Contains(first, StringComparison.Ordinal)
        );
    }

    [Theory]
    [
        InlineData("opaque", "did not return a valid token"),
        InlineData("", "has no principal in its claim sub"),
        InlineData("old", "has expired")
    ]
    public void Invalid_token_from_the_provider_is_not_used(string flaw, string reason)
    {
        var hasToken = true;
        _token.EnsureToken(result => hasToken = result);
        _host.Pump();
        Respond(flaw is "opaque" ? flaw : Token(flaw, flaw is "old" ? -1 : HourMs));
        Assert.False(hasToken);
        Assert.Contains(reason, Assert.Single(_reports));
    }

    [Fact]
    public void Stopped_node_requests_no_more_tokens()
    {
        _token.EnsureToken(_ => { });
        _host.Pump();
        _token.Stop();
        Respond(null, "it is away");
        _host.Advance(HourMs);
        Assert.Empty(_pendingRequests);
    }

    private bool HasToken()
    {
        bool? hasToken = null;
        _token.EnsureToken(result => hasToken = result);
        _host.Pump();
        return hasToken!.Value;
    }

    private void Respond(string? token, string? problem = null)
    {
        var callback = Assert.Single(_pendingRequests);
        _pendingRequests.Clear();
        callback(token, problem);
        _host.Pump();
    }

    private string Token(string user, long lifeMs) =>
        UnsignedToken.Create(
            new Dictionary<string, string>
            {
                ["unsecuredLoginStringClaim_sub"] = user,
                ["unsecuredLoginLifetimeSeconds"] = $"{lifeMs / 1000}",
            },
            _host.WallMs
        );
}
