using System.Net;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Security.Sasl.Bearer;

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
    public static FetchToken Of(OwnTokenConfig config, IClock clock)
    {
        if (config.At is not { } at)
        {
            return done => done(UnsignedToken.Write(config.Unsigned!, clock.WallMs), null);
        }

        if (at.IsFile)
        {
            return done => FetchFile(at, done);
        }

        var question = new WebQuestion(at) { Authorities = config.Authorities, AnswerMsMax = config.AnswerMsMax };
        if (config.AssertionFile is not { } file)
        {
            // Kafka does not URL-encode the scope here, and some configurations rely on that.
            var scope = config.Scope is null ? "" : $"&scope={config.Scope.Replace(' ', '+')}";
            question = question with { Form = $"grant_type=client_credentials{scope}", Credentials = $"{config.ClientId}:{config.ClientSecret}" };
            return done => FetchToken(question, done);
        }

        var rest = "&grant_type=client_credentials" + (config.ClientId.Length > 0 ? $"&client_id={config.ClientId}" : "")
            + (config.Scope is null ? "" : $"&scope={WebUtility.UrlEncode(config.Scope)}");
        return done => FetchFile(new Uri(Path.GetFullPath(file)), (assertion, problem) =>
        {
            if (assertion is null)
            {
                done(null, problem);
                return;
            }

            FetchToken(question with { Form = $"client_assertion_type={AssertionType}&client_assertion={assertion}{rest}" }, done);
        });
    }

    private static void FetchFile(Uri file, Action<string?, string?> done) =>
        WebDocument.Fetch(new WebQuestion(file), (document, problem) => done(document is null ? null : Encoding.UTF8.GetString(document).Trim(), problem));

    private static void FetchToken(WebQuestion question, Action<string?, string?> done) => WebDocument.Fetch(question, (document, problem) =>
    {
        var token = document is null ? null : TokenIn(document);
        done(token, problem ?? (token is null ? $"the response of {question.At} contains no token" : null));
    });

    private static string? TokenIn(byte[] answer) =>
        ((string[])["access_token", "id_token"]).Select(name => WebDocument.TextIn(answer, name)?.Trim()).FirstOrDefault(token => !string.IsNullOrEmpty(token));
}
