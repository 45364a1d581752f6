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

    /// <summary>Whether the server responds with HTTP 503.</summary>
    public bool IsAway { get; set; }

    /// <summary>The token requests received so far, each with its method, content type, credentials and form.</summary>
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

    /// <summary>The settings of a node that validates this server's tokens.</summary>
    public string[] Checks =>
    [
        "sasl.enabled.mechanisms=OAUTHBEARER", $"sasl.oauthbearer.jwks.endpoint.url={KeysAt}", $"sasl.oauthbearer.expected.issuer={Issuer}",
        $"sasl.oauthbearer.expected.audience={Audience}",
    ];

    /// <summary>Returns the settings of a node that authenticates with this server's tokens.</summary>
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
