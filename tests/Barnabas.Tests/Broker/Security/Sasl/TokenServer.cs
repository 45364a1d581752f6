using System.Net;
using System.Text;
using System.Web;
using Barnabas.Shared;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>
/// An OAuth token endpoint on loopback. A client with the secret receives a token whose subject is its client ID. Owned by its test.
/// </summary>
internal sealed class TokenServer : IDisposable
{
    public const string Secret = "s3cret+/&",
        Issuer = "https://id.example.org",
        Audience = "kafka";

    /// <summary>The client assertion that the server accepts instead of the secret.</summary>
    public const string Assertion = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJub2RlIiwiZXhwIjo0MTAyNDQ0ODAwfQ.c2lnbmF0dXJl";

    // HttpListener would look up the name of this machine, which can send a query beyond loopback.
    private readonly WebApplication _server;
    private readonly TokenIssuer _issuer = new();
    private readonly List<string> _requests = [];
    private readonly IPEndPoint _endpoint = new(IPAddress.Loopback, Ports.Take());

    public TokenServer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(_endpoint));
        _server = builder.Build();
        _server.Run(Serve);
        _server.Start();
    }

    public string TokenUrl => $"http://{_endpoint}/token";

    public string JwksUrl => $"http://{_endpoint}/keys";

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
            "sasl.enabled.mechanisms=OAUTHBEARER",
            $"sasl.oauthbearer.jwks.endpoint.url={JwksUrl}",
            $"sasl.oauthbearer.expected.issuer={Issuer}",
            $"sasl.oauthbearer.expected.audience={Audience}",
        ];

    /// <summary>Returns the settings of a node that authenticates with this server's tokens.</summary>
    public string[] GetClientSettings(string client) =>
        [
            "sasl.mechanism.inter.broker.protocol=OAUTHBEARER",
            "sasl.mechanism.controller.protocol=OAUTHBEARER",
            $"sasl.oauthbearer.token.endpoint.url={TokenUrl}",
            $"sasl.oauthbearer.client.credentials.client.id={client}",
            $"sasl.oauthbearer.client.credentials.client.secret={Secret}",
        ];

    public void Dispose()
    {
        ((IDisposable)_server).Dispose();
        _issuer.Dispose();
    }

    private async Task Serve(HttpContext context)
    {
        if (IsUnavailable)
        {
            context.Response.StatusCode = 503;
            await context.Response.WriteAsync("away");
            return;
        }

        var (status, body) = context.Request.Path == "/keys" ? (200, _issuer.Keys) : await IssueToken(context.Request);
        context.Response.StatusCode = status;
        await context.Response.Body.WriteAsync(body);
    }

    private async Task<(int Status, byte[] Body)> IssueToken(HttpRequest request)
    {
        using var reader = new StreamReader(request.Body);
        var form = await reader.ReadToEndAsync();
        string? header = request.Headers.Authorization;
        var credentials = header is not null ? Encoding.UTF8.GetString(Convert.FromBase64String(header["Basic ".Length..])) : ":";
        lock (_requests)
        {
            _requests.Add($"{request.Method} {request.ContentType} {credentials} {form}");
        }

        var (colon, fields) = (credentials.IndexOf(':'), HttpUtility.ParseQueryString(form));
        var (client, isKnown) = header is null
            ? (fields["client_id"], fields["client_assertion"] == Assertion)
            : (credentials[..colon], credentials[(colon + 1)..] == Secret);
        if (!isKnown)
        {
            return (401, """{"error":"invalid_client","error_description":"who is that?"}"""u8.ToArray());
        }

        var nowS = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var token = _issuer.Sign(
            $$"""{"alg":"RS256","kid":"{{_issuer.KeyId}}"}""",
            $$"""{"sub":"{{client}}","iss":"{{Issuer}}","aud":"{{Audience}}","scope":"nodes","iat":{{nowS}},"exp":{{nowS + 3600}}}""",
            "RS256"
        );
        return (200, Encoding.UTF8.GetBytes($$"""{"token_type":"Bearer","expires_in":3600,"access_token":"{{token}}"}"""));
    }
}
