using System.Net;
using System.Text;
using System.Web;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>A provider of tokens on loopback: whoever shows the secret gets one in the name of its client id. Owned by its test.</summary>
internal sealed class TokenServer : IDisposable
{
    public const string Secret = "s3cret+/&", Issuer = "https://id.example.org", Audience = "kafka";

    /// <summary>What it takes in place of the secret: a token of somebody whom it trusts.</summary>
    public const string Assertion = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJub2RlIiwiZXhwIjo0MTAyNDQ0ODAwfQ.c2lnbmF0dXJl";

    private readonly HttpListener _listener = new();
    private readonly TokenIssuer _issuer = new();
    private readonly List<string> _questions = [];
    private readonly string _address = $"http://127.0.0.1:{Ports.Take()}/";
    private readonly Task _serving;

    public TokenServer()
    {
        _listener.Prefixes.Add(_address);
        _listener.Start();
        _serving = Serve();
    }

    public string TokensAt => _address + "token";

    public string KeysAt => _address + "keys";

    /// <summary>True to answer that it cannot answer.</summary>
    public bool IsAway { get; set; }

    /// <summary>Who asked for tokens, each with what was sent: kind, credentials, form.</summary>
    public IReadOnlyList<string> Questions
    {
        get
        {
            lock (_questions)
            {
                return [.. _questions];
            }
        }
    }

    /// <summary>What a node is configured with that takes such tokens of others.</summary>
    public string[] Checks =>
    [
        "sasl.enabled.mechanisms=OAUTHBEARER", $"sasl.oauthbearer.jwks.endpoint.url={KeysAt}", $"sasl.oauthbearer.expected.issuer={Issuer}",
        $"sasl.oauthbearer.expected.audience={Audience}",
    ];

    /// <summary>What one is configured with that shows others a token.</summary>
    public string[] Shows(string client) =>
    [
        "sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "sasl.mechanism.controller.protocol=OAUTHBEARER", $"sasl.oauthbearer.token.endpoint.url={TokensAt}",
        $"sasl.oauthbearer.client.credentials.client.id={client}", $"sasl.oauthbearer.client.credentials.client.secret={Secret}",
    ];

    public void Dispose()
    {
        _listener.Close();
        _serving.Wait();
        _issuer.Dispose();
    }

    private async Task Serve()
    {
        while (true)
        {
            try
            {
                var context = await _listener.GetContextAsync();
                var (status, answer) = IsAway ? (503, "away"u8.ToArray()) : context.Request.Url!.AbsolutePath == "/keys" ? (200, _issuer.Keys) : Give(context.Request);
                context.Response.StatusCode = status;
                context.Response.Close(answer, willBlock: true);
            }
            catch (Exception fault) when (fault is HttpListenerException or ObjectDisposedException)
            {
                if (!_listener.IsListening)
                {
                    return;
                }
            }
        }
    }

    private (int Status, byte[] Answer) Give(HttpListenerRequest request)
    {
        using var reader = new StreamReader(request.InputStream);
        var form = reader.ReadToEnd();
        var shown = request.Headers["Authorization"] is { } header ? Encoding.UTF8.GetString(Convert.FromBase64String(header["Basic ".Length..])) : ":";
        lock (_questions)
        {
            _questions.Add($"{request.HttpMethod} {request.ContentType} {shown} {form}");
        }

        var (colon, fields) = (shown.IndexOf(':'), HttpUtility.ParseQueryString(form));
        var (client, isKnown) = request.Headers["Authorization"] is null ? (fields["client_id"], fields["client_assertion"] == Assertion)
            : (shown[..colon], shown[(colon + 1)..] == Secret);
        if (!isKnown)
        {
            return (401, """{"error":"invalid_client","error_description":"who is that?"}"""u8.ToArray());
        }

        var nowS = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var token = _issuer.Sign(
            $$"""{"alg":"RS256","kid":"{{_issuer.KeyId}}"}""",
            $$"""{"sub":"{{client}}","iss":"{{Issuer}}","aud":"{{Audience}}","scope":"nodes","iat":{{nowS}},"exp":{{nowS + 3600}}}""", "RS256");
        return (200, Encoding.UTF8.GetBytes($$"""{"token_type":"Bearer","expires_in":3600,"access_token":"{{token}}"}"""));
    }
}
