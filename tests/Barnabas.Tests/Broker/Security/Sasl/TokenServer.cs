using System.Net;
using System.Text;
using System.Web;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>
/// An OAuth token endpoint on loopback. A client with the secret receives a token whose subject is its client ID. Owned by its test.
/// </summary>
internal sealed class TokenServer : IDisposable
{
    public const string Secret = "s3cret+/&", Issuer = "https://id.example.org", Audience = "kafka";

    /// <summary>The client assertion that the server accepts instead of the secret.</summary>
    public const string Assertion = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJub2RlIiwiZXhwIjo0MTAyNDQ0ODAwfQ.c2lnbmF0dXJl";

    private readonly HttpListener _listener = new();
    private readonly TokenIssuer _issuer = new();
    private readonly List<string> _requests = [];
    private readonly string _address = $"http://127.0.0.1:{Ports.Take()}/";
    private readonly Task _serving;

    public TokenServer()
    {
        _listener.Prefixes.Add(_address);
        _listener.Start();
        _serving = Serve();
    }

    public string TokenUrl => _address + "token";

    public string JwksUrl => _address + "keys";

    /// <summary>Whether the server responds with HTTP 503.</summary>
    public bool IsUnavailable { get; set; }

    /// <summary>The token requests received so far, each with its method, content type, credentials and form.</summary>
    public IReadOnlyList<string> Requests
    {
        get
        {
            lock (_requests)
            {
                return [.. _requests];
            }
        }
    }

    /// <summary>The settings of a node that validates this server's tokens.</summary>
    public string[] ValidationSettings =>
    [
        "sasl.enabled.mechanisms=OAUTHBEARER", $"sasl.oauthbearer.jwks.endpoint.url={JwksUrl}",
        $"sasl.oauthbearer.expected.issuer={Issuer}",
        $"sasl.oauthbearer.expected.audience={Audience}",
    ];

    /// <summary>Returns the settings of a node that authenticates with this server's tokens.</summary>
    public string[] GetClientSettings(string client) =>
    [
        "sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "sasl.mechanism.controller.protocol=OAUTHBEARER",
        $"sasl.oauthbearer.token.endpoint.url={TokenUrl}",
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
                var (status, body) = IsUnavailable
                    ? (503, "away"u8.ToArray())
                    : context.Request.Url!.AbsolutePath == "/keys" ? (200, _issuer.Keys) : IssueToken(context.Request);
                context.Response.StatusCode = status;
                context.Response.Close(body, willBlock: true);
            }
            catch (Exception exception) when (exception is HttpListenerException or ObjectDisposedException)
            {
                if (!_listener.IsListening)
                {
                    return;
                }
            }
        }
    }

    private (int Status, byte[] Body) IssueToken(HttpListenerRequest request)
    {
        using var reader = new StreamReader(request.InputStream);
        var form = reader.ReadToEnd();
        var credentials = request.Headers["Authorization"] is { } header
            ? Encoding.UTF8.GetString(Convert.FromBase64String(header["Basic ".Length..]))
            : ":";
        lock (_requests)
        {
            _requests.Add($"{request.HttpMethod} {request.ContentType} {credentials} {form}");
        }

        var (colon, fields) = (credentials.IndexOf(':'), HttpUtility.ParseQueryString(form));
        var (client, isKnown) = request.Headers["Authorization"] is null ? (fields["client_id"], fields["client_assertion"] == Assertion)
            : (credentials[..colon], credentials[(colon + 1)..] == Secret);
        if (!isKnown)
        {
            return (401, """{"error":"invalid_client","error_description":"who is that?"}"""u8.ToArray());
        }

        var nowS = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var token = _issuer.Sign(
            $$"""{"alg":"RS256","kid":"{{_issuer.KeyId}}"}""",
            $$"""{"sub":"{{client}}","iss":"{{Issuer}}","aud":"{{Audience}}","scope":"nodes","iat":{{nowS}},"exp":{{nowS + 3600}}}""",
            "RS256");
        return (200, Encoding.UTF8.GetBytes($$"""{"token_type":"Bearer","expires_in":3600,"access_token":"{{token}}"}"""));
    }
}
