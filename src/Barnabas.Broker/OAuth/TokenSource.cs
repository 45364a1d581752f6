using System.Net;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.OAuth;

/// <summary>Fetches a token asynchronously. The callback receives the token, or null and an error message, on any thread.</summary>
internal delegate void FetchToken(Action<string?, string?> done);

/// <summary>
/// Obtains tokens as Kafka does: from a token endpoint with a client secret (RFC 6749, 4.4) or a client assertion (RFC 7523), from a file,
/// or by creating an unsigned token. Stateless.
/// </summary>
internal static class TokenSource
{
    private const string AssertionType = "urn%3Aietf%3Aparams%3Aoauth%3Aclient-assertion-type%3Ajwt-bearer";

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
            // Kafka does not URL-encode the scope here, and some configurations rely on that.
            var scope = config.Scope is null ? "" : $"&scope={config.Scope.Replace(' ', '+')}";
            request = request with
            {
                Form = $"grant_type=client_credentials{scope}",
                Credentials = $"{config.ClientId}:{config.ClientSecret}",
            };
            return done => FetchToken(request, done);
        }

        var otherFields =
            "&grant_type=client_credentials"
            + (config.ClientId.Length > 0 ? $"&client_id={config.ClientId}" : "")
            + (config.Scope is null ? "" : $"&scope={WebUtility.UrlEncode(config.Scope)}");
        return done => FetchFile(new Uri(Path.GetFullPath(file)), (assertion, problem) =>
            {
                if (assertion is null)
                {
                    done(null, problem);
                    return;
                }

                FetchToken(
                    request with
                    {
                        Form = $"client_assertion_type={AssertionType}&client_assertion={assertion}{otherFields}",
                    },
                    done
                );
            });
    }

    private static void FetchFile(Uri file, Action<string?, string?> done) =>
        WebDocument.Fetch(new WebDocumentRequest(file), (document, problem) =>
            done(document is null ? null : Encoding.UTF8.GetString(document).Trim(), problem)
        );

    private static void FetchToken(WebDocumentRequest request, Action<string?, string?> done) =>
        WebDocument.Fetch(request, (document, problem) =>
        {
            var token = document is null ? null : ExtractToken(document);
            done(token, problem ?? (token is null ? $"the response of {request.Url} contains no token" : null));
        });

    private static string? ExtractToken(byte[] response) =>
        ((string[])["access_token", "id_token"])
            .Select(name => WebDocument.GetJsonString(response, name)?.Trim())
            .FirstOrDefault(token => !string.IsNullOrEmpty(token));
}
