using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Protocol.Sasl;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Security.Sasl;

public sealed class BearerServerTests : IDisposable
{
    private static readonly BearerRules Rules = new() { Issuer = "https://id.example.org", Audiences = ["kafka"] };

    private readonly TokenIssuer _issuer = new();
    private readonly PumpHost _clock = new();
    private readonly List<string> _reports = [];
    private int _fetchCount;
    private bool _isDown;
    private byte[]? _document;

    [Theory]
    [InlineData("RS256"), InlineData("PS512"), InlineData("ES256")]
    public void Valid_token_is_accepted_until_it_expires(string algorithm)
    {
        var accepted = ScramServerTests.AssertAccepted(Authenticate(CreateKeys(), _issuer.Token(algorithm)));
        Assert.Equal(("alice", TestUsers.NowMs + 600_000), (accepted.Principal.Name, accepted.ExpiresAtMs));
    }

    [Theory]
    [
        InlineData("old", "has expired"),
        InlineData("issuer", "issuer is not"),
        InlineData("audience", "audience is not kafka"),
        InlineData("user", "has no principal")
    ]
    [
        InlineData("none", "signature is invalid"),
        InlineData("HS256", "signature is invalid"),
        InlineData("changed", "signature is invalid"),
        InlineData("crit", "unsupported crit header")
    ]
    [InlineData("confused", "signature is invalid"), InlineData("garbage", "is malformed"), InlineData("unsigned", "signature is invalid")]
    [InlineData("endless", "no exp claim"), InlineData("ageless", "no iat claim"), InlineData("early", "is not valid yet")]
    [InlineData("later", "is not valid yet"), InlineData("enc", "an unknown key"), InlineData("slash", "audience is not kafka")]
    [InlineData("encrypted", "is malformed"), InlineData("secret", "an unknown key"), InlineData("no text", "is malformed")]
    [Trait("Category", "Slow")]
    public void Invalid_token_is_rejected_without_revealing_the_reason(string flaw, string reason)
    {
        var good = _issuer.Token();
        var token = flaw switch
        {
            "old" => _issuer.Token(expiresInSeconds: -31),
            "issuer" => _issuer.Token(issuer: "https://evil.example.org"),
            "audience" => _issuer.Token(audience: "mail"),
            "slash" => _issuer.Token(audience: "kafka/"),
            "encrypted" => $"{good.Split('.')[0]}.AAAA.AAAA.AAAA.AAAA",
            "secret" => _issuer.Token("HS256", keyId: "no"),
            "no text" => SignWithClaims($"\"exp\":{NowS + 600},\"iat\":{NowS},\"scope\":[\"\\uD800\"]"),
            "user" => _issuer.Token(user: ""),
            "changed" => string.Join('.', good.Split('.')[0], _issuer.Token(user: "admin").Split('.')[1], good.Split('.')[2]),
            "crit" => _issuer.Token(extraHeader: "\"crit\":[\"b64\"]"),
            "confused" => _issuer.Token("ES256", keyId: _issuer.KeyId),
            "unsigned" => good[..(good.LastIndexOf('.') + 1)],
            "garbage" => "a.b",
            "endless" => SignWithClaims($"\"iat\":{NowS}"),
            "ageless" => SignWithClaims($"\"exp\":{NowS + 60}"),
            "early" => SignWithClaims($"\"exp\":{NowS + 600},\"iat\":{NowS + 31}"),
            "later" => SignWithClaims($"\"exp\":{NowS + 600},\"iat\":{NowS},\"nbf\":{NowS + 31}"),
            "enc" => _issuer.Token(keyId: "enc"),
            _ => _issuer.Token(flaw),
        };
        var server = new BearerServer(Rules, CreateKeys());
        var challenge = Assert.IsType<SaslResult.Challenge>(Exchange(server, token));
        Assert.Equal("{\"status\":\"invalid_token\"}", Encoding.UTF8.GetString(challenge.Message));
        Assert.Contains(reason, ScramServerTests.AssertRejected(server.Evaluate([1], TestUsers.NowMs)).Reason);
    }

    [Fact]
    public void Authorization_ID_must_match_the_token_subject()
    {
        var message = Encoding.UTF8.GetString(new BearerMechanism(() => _issuer.Token()).Begin().Next([])!);
        SaslResult AuthenticateAs(string user)
        {
            var (server, input) = (
                new BearerServer(Rules, CreateKeys()),
                Encoding.UTF8.GetBytes($"n,a={user},{message[message.IndexOf('\u0001')..]}")
            );
            ((SaslResult.Deferred)server.Evaluate(input, TestUsers.NowMs)).Work(() => { });
            return server.Evaluate(input, TestUsers.NowMs);
        }

        ScramServerTests.AssertAccepted(AuthenticateAs("alice"));
        Assert.Equal(
            "the client requested the authorization ID of another user",
            ScramServerTests.AssertRejected(AuthenticateAs("admin")).Reason
        );
    }

    [Fact]
    public void Scope_claim_may_be_an_array()
    {
        var token = SignWithClaims($"\"scope\":[\"read\",7,\"write\"],\"exp\":{NowS + 600},\"iat\":{NowS}");
        ScramServerTests.AssertAccepted(Exchange(new BearerServer(Rules with { Scope = ["read", "write"] }, CreateKeys()), token));
        Assert.IsType<SaslResult.Challenge>(Exchange(new BearerServer(Rules with { Scope = ["admin"] }, CreateKeys()), token));
    }

    /// <summary>Short RSA keys can be factored.</summary>
    [Theory]
    [InlineData(1024, 0), InlineData(2048, 1)]
    public void Short_RSA_keys_are_ignored(int bits, int count)
    {
        using var rsa = System.Security.Cryptography.RSA.Create(bits);
        var (key, encode) = (
            rsa.ExportParameters(false),
            (Func<byte[], string>)(bytes => System.Buffers.Text.Base64Url.EncodeToString(bytes))
        );
        Assert.Equal(
            count,
            SigningKeys
                .ReadAll(
                    Encoding.UTF8.GetBytes($$"""{"keys":[{"kty":"RSA","n":"{{encode(key.Modulus!)}}","e":"{{encode(key.Exponent!)}}"}]}""")
                )
                .Count
        );
    }

    [Fact]
    public void Keys_stay_valid_during_an_outage_and_unknown_keys_are_fetched_at_most_once_a_minute()
    {
        _isDown = true;
        var keys = CreateKeys();
        Assert.IsType<SaslResult.Challenge>(Authenticate(keys, _issuer.Token()));
        Assert.Equal((1, 1), (_fetchCount, _reports.Count));

        // The keys are fetched soon after the issuer recovers.
        _isDown = false;
        _clock.Advance(10_000);
        Assert.IsType<SaslResult.Accepted>(Authenticate(keys, _issuer.Token()));
        _isDown = true;
        _clock.Advance(3_600_000);
        Assert.IsType<SaslResult.Accepted>(Authenticate(keys, _issuer.Token()));
        Assert.Equal(3, _fetchCount);

        // The issuer rotates its key.
        (_isDown, _issuer.KeyId) = (false, "two");
        _clock.Advance(10_000);
        Assert.IsType<SaslResult.Accepted>(Authenticate(keys, _issuer.Token()));
        Assert.Equal(4, _fetchCount);
        for (var i = 0; i < 100; i++)
        {
            Assert.IsType<SaslResult.Challenge>(Authenticate(keys, _issuer.Token(keyId: $"made-up-{i}")));
        }

        Assert.Equal(4, _fetchCount);
        _clock.Advance(60_000);
        Authenticate(keys, _issuer.Token(keyId: "made-up"));
        Assert.Equal(5, _fetchCount);
    }

    [Theory]
    [InlineData(2_000, false), InlineData(3_600_000, false), InlineData(2_000, true)]
    [ConfigKey("sasl.oauthbearer.jwks.endpoint.refresh.ms")]
    [Trait("Category", "Slow")]
    public void Withdrawn_key_is_rejected_after_the_refresh_interval_without_any_authentication_in_between(long refreshMs, bool isEmpty)
    {
        var (keys, token) = (CreateKeys(refreshMs), _issuer.Token());
        Assert.IsType<SaslResult.Accepted>(Authenticate(keys, token));
        _issuer.KeyId = "two";
        _document = isEmpty ? """{"keys":[]}"""u8.ToArray() : null;
        _clock.Advance(refreshMs);
        Assert.Equal(2, _fetchCount);

        _isDown = true;
        Assert.IsType<SaslResult.Challenge>(Authenticate(keys, token));
    }

    [Fact]
    [ConfigKey("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")]
    public void Failed_refresh_is_retried_until_the_node_stops()
    {
        var (keys, token) = (CreateKeys(), _issuer.Token());
        Authenticate(keys, token);
        _isDown = true;
        _clock.Advance(3_600_000);
        (_isDown, _issuer.KeyId) = (false, "two");
        _clock.Advance(10_000);
        Assert.Equal(3, _fetchCount);
        Assert.IsType<SaslResult.Challenge>(Authenticate(keys, token));

        keys.Stop();
        _clock.Pump();
        _clock.Advance(3_600_000);
        Assert.Equal(3, _fetchCount);
    }

    [Fact]
    public void Unsigned_tokens_are_accepted_only_without_a_JWKS_endpoint()
    {
        var token = _issuer.Token("none");
        Assert.IsType<SaslResult.Accepted>(Exchange(new BearerServer(new BearerRules(), keys: null), token));
        Assert.IsType<SaslResult.Challenge>(Exchange(new BearerServer(new BearerRules(), keys: null), _issuer.Token()));
        Assert.IsType<SaslResult.Challenge>(Exchange(new BearerServer(new BearerRules { Scope = ["read", "admin"] }, keys: null), token));
        Assert.IsType<SaslResult.Accepted>(Exchange(new BearerServer(new BearerRules { Scope = ["read", "write"] }, keys: null), token));
    }

    /// <summary>Clients create unsigned tokens at the moment of authentication, and no clock skew is allowed for them.</summary>
    [Fact]
    public void Token_is_valid_from_its_fractional_issue_time()
    {
        var nowMs = (NowS * 1000) + 600;
        var token = UnsignedToken.Create(new Dictionary<string, string> { ["unsecuredLoginStringClaim_sub"] = "dave" }, nowMs);
        ScramServerTests.AssertAccepted(
            new BearerServer(new BearerRules { SkewMs = 0 }, keys: null).Evaluate(new BearerMechanism(() => token).Begin().Next([])!, nowMs)
        );
    }

    public void Dispose() => _issuer.Dispose();

    private static long NowS => TestUsers.NowMs / 1000;

    private string SignWithClaims(string times) =>
        _issuer.Sign(
            $$"""{"alg":"ES256","kid":"ec-{{_issuer.KeyId}}"}""",
            $$"""{"sub":"alice","iss":"https://id.example.org","aud":"kafka",{{times}}}""",
            "ES256"
        );

    private static SaslResult Exchange(BearerServer server, string token)
    {
        var message = new BearerMechanism(() => token).Begin().Next([])!;
        var result = server.Evaluate(message, TestUsers.NowMs);
        if (result is SaslResult.Deferred later)
        {
            later.Work(() => result = server.Evaluate(message, TestUsers.NowMs));
        }

        return result;
    }

    private SaslResult Authenticate(SigningKeys keys, string token)
    {
        var result = Exchange(new BearerServer(Rules, keys), token);
        _clock.Pump();
        return result;
    }

    private SigningKeys CreateKeys(long refreshMs = 3_600_000) =>
        new(
            done =>
            {
                _fetchCount++;
                done(_isDown ? null : _document ?? _issuer.Keys, _isDown ? "it is away" : null);
            },
            new Loop("keys", _clock, _clock),
            _clock,
            refreshMs,
            retryMs: 10_000,
            _reports.Add
        );
}
