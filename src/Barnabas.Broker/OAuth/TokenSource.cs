using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Protocol.OAuth;

namespace Barnabas.Broker.OAuth;

/// <summary>Fetches a token asynchronously. The callback receives the token, or null and an error message, on any thread.</summary>
internal delegate void FetchToken(Action<string?, string?> done);

/// <summary>
/// Obtains tokens as Kafka does: from a token endpoint with a client secret (RFC 6749, 4.4) or a client assertion (RFC 7523), from a file,
/// or by creating an unsigned token. Stateless.
/// </summary>
internal static class TokenSource
{
    /// <summary>Returns the function that fetches this node's tokens.</summary>
    public static FetchToken Create(NodeTokenConfig config, IClock clock)
    {
        if (config.Endpoint is not { } endpoint)
        {
            return done => done(UnsignedToken.Create(config.Unsigned!, clock.WallMs), null);
        }

        if (endpoint.IsFile)
        {
            return done => FetchFile(endpoint, done);
        }

        var request = new WebDocumentRequest(endpoint) { TrustedCas = config.Truststore, TimeoutMs = config.TimeoutMs };
        if (config.AssertionFile is not { } file)
        {
            return done => FetchToken(request, TokenRequest.WithSecret(config.ClientId, config.ClientSecret, config.Scope), done);
        }

        return done => FetchFile(new Uri(Path.GetFullPath(file)), (assertion, problem) =>
            {
                if (assertion is null)
                {
                    done(null, problem);
                    return;
                }

                FetchToken(request, TokenRequest.WithAssertion(config.ClientId, assertion, config.Scope), done);
            });
    }

    private static void FetchFile(Uri file, Action<string?, string?> done) =>
        WebDocument.Fetch(new WebDocumentRequest(file), (document, problem) =>
            done(document is null ? null : Encoding.UTF8.GetString(document).Trim(), problem)
        );

    private static void FetchToken(WebDocumentRequest request, TokenRequest grant, Action<string?, string?> done) =>
        WebDocument.Fetch(request with { Form = grant.Form, Credentials = grant.Credentials }, (document, problem) =>
        {
            var token = document is null ? null : TokenRequest.ReadToken(document);
            done(token, problem ?? (token is null ? $"the response of {request.Url} contains no token" : null));
        });
}
