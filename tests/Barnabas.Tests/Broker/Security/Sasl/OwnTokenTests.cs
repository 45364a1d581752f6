using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Sasl.Bearer;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Tests how a node obtains its own OAuth token, with a manual clock and a provider that responds on demand.</summary>
public sealed class OwnTokenTests
{
    private const long HourMs = 3_600_000;

    private readonly PumpHost _host = new();
    private readonly List<string> _reports = [];
    private readonly List<Action<string?, string?>> _asked = [];
    private readonly OwnToken _token;

    public OwnTokenTests()
    {
        var config = new OwnTokenConfig { At = new Uri("https://id.example.org/token"), ClientSecret = "s3cret" };
        _token = new OwnToken(_asked.Add, config, new Loop("token", _host, _host), new Randomness(1), _reports.Add);
    }

    /// <summary>All inter-node connections start concurrently, and the provider may be slow.</summary>
    [Fact]
    public void Concurrent_callers_share_one_request_and_a_cached_token_needs_none()
    {
        var told = new List<bool>();
        for (var i = 0; i < 3; i++)
        {
            _token.Ask(told.Add);
        }

        _host.Pump();
        Assert.Empty(told);
        Answer(Token("node", HourMs));
        Assert.Equal([true, true, true], told);
        Assert.Equal("node", _token.User);
        Assert.True(IsThere());
        Assert.Empty(_asked);
    }

    [Fact]
    public void Token_is_renewed_at_80_percent_of_its_lifetime_or_five_minutes_before_expiry()
    {
        foreach (var (lifeMs, fromMs, toMs) in ((long, long, long)[])[(HourMs, HourMs * 80 / 100, HourMs * 85 / 100), (10 * 60_000, 5 * 60_000, 5 * 60_000), (60_000, 48_000, 51_000)])
        {
            if (_token.User is null)
            {
                _token.Ask(_ => { });
                _host.Pump();
            }

            Answer(Token("node", lifeMs));
            _host.Advance(fromMs - 1_000);
            Assert.Empty(_asked);
            _host.Advance(toMs - fromMs + 2_000);
            Assert.Single(_asked);
        }
    }

    [Fact]
    public void Token_stays_in_use_during_a_provider_outage_which_is_logged_once()
    {
        _token.Ask(_ => { });
        _host.Pump();
        Answer(Token("node", HourMs));
        var (first, attempts) = (_token.Text, 0);
        for (var passedMs = 0L; passedMs < HourMs + 60_000; passedMs += 5_000)
        {
            _host.Advance(5_000);
            if (_asked.Count > 0)
            {
                attempts++;
                Answer(null, $"it is away, {attempts}");
            }

            Assert.Equal(passedMs + 5_000 < HourMs, IsThere());
        }

        Assert.InRange(attempts, 20, 400);
        Assert.Equal(2, _reports.Count);
        Assert.Contains("the current token is valid until 2023-11-14 23:13:20Z: it is away, 1", _reports[0]);
        Assert.Contains("has no token to authenticate", _reports[1]);

        _host.Advance(10_000);
        Answer(Token("node", HourMs));
        Assert.True(IsThere());
        Assert.NotEqual(first, _token.Text);
        Assert.Contains("obtained a new token", _reports[2]);
        Assert.DoesNotContain(_reports, report => report.Contains("s3cret", StringComparison.Ordinal) || report.Contains(first, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("opaque", "did not return a valid token"), InlineData("", "has no principal in its claim sub"), InlineData("old", "has expired")]
    public void Invalid_token_from_the_provider_is_not_used(string flaw, string reason)
    {
        var isThere = true;
        _token.Ask(told => isThere = told);
        _host.Pump();
        Answer(flaw is "opaque" ? flaw : Token(flaw, flaw is "old" ? -1 : HourMs));
        Assert.False(isThere);
        Assert.Contains(reason, Assert.Single(_reports));
    }

    [Fact]
    public void Stopped_node_requests_no_more_tokens()
    {
        _token.Ask(_ => { });
        _host.Pump();
        _token.Stop();
        Answer(null, "it is away");
        _host.Advance(HourMs);
        Assert.Empty(_asked);
    }

    private bool IsThere()
    {
        bool? isThere = null;
        _token.Ask(told => isThere = told);
        _host.Pump();
        return isThere!.Value;
    }

    private void Answer(string? token, string? problem = null)
    {
        var asked = Assert.Single(_asked);
        _asked.Clear();
        asked(token, problem);
        _host.Pump();
    }

    private string Token(string user, long lifeMs) => UnsignedToken.Write(
        new Dictionary<string, string> { ["unsecuredLoginStringClaim_sub"] = user, ["unsecuredLoginLifetimeSeconds"] = $"{lifeMs / 1000}" }, _host.WallMs);
}
