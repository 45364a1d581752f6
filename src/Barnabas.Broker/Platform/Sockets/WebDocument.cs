using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using Barnabas.Broker.Config.Security;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>Fetches small documents over HTTP or from a file. Stateless.</summary>
internal static class WebDocument
{
    private const int BytesMax = 1 << 20;

    /// <summary>
    /// Fetches a document asynchronously. <paramref name="done"/> runs on the thread pool with the bytes, or with null and an error.
    /// Redirects are not followed, because the operator chose the server.
    /// </summary>
    public static void Fetch(WebQuestion question, Action<byte[]?, string?> done) => Task.Run(async () =>
    {
        var (bytes, problem) = await FetchAsync(question).ConfigureAwait(false);
        done(bytes, problem);
    });

    private static async Task<(byte[]? Bytes, string? Problem)> FetchAsync(WebQuestion question)
    {
        var at = question.At;
        try
        {
            if (at.IsFile)
            {
                return (await File.ReadAllBytesAsync(at.LocalPath).ConfigureAwait(false), null);
            }

            using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false };
            if (question.Authorities is { } authorities)
            {
                var anchors = ReadTrustAnchors(authorities);
                handler.SslOptions.CertificateChainPolicy = anchors.CreatePolicy();
                handler.SslOptions.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    anchors.Validate(chain, errors) is var left && left == SslPolicyErrors.None
                        ? true : throw new AuthenticationException($"the server's certificate is rejected by {authorities}: {left}");
            }

            using var client = new HttpClient(handler) { Timeout = TimeSpan.FromMilliseconds(question.AnswerMsMax), MaxResponseContentBufferSize = BytesMax };
            using var request = RequestOf(question);
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Created ? (body, null) : (null, $"{at} returned HTTP {(int)response.StatusCode}{Reason(body)}");
        }
        catch (OperationCanceledException)
        {
            return (null, $"{at} did not respond within {question.AnswerMsMax / 1000.0:0.###} s");
        }
        catch (Exception fault) when (fault is HttpRequestException or IOException or UnauthorizedAccessException or CertificateStoreException)
        {
            return (null, $"{at}: {fault.Message}{(fault.InnerException is { } inner and not IOException ? $" ({inner.Message})" : "")}");
        }
    }

    private static HttpRequestMessage RequestOf(WebQuestion question)
    {
        var request = new HttpRequestMessage(question.Form is null ? HttpMethod.Get : HttpMethod.Post, question.At);
        if (question.Form is { } form)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(form)) { Headers = { ContentType = new("application/x-www-form-urlencoded") } };
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        }

        if (question.Credentials is { } credentials)
        {
            request.Headers.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));
        }

        return request;
    }

    // The file is read each time, because it can be renewed while the broker runs.
    private static TrustAnchors ReadTrustAnchors(AuthorityFile file)
    {
        try
        {
            return new TrustAnchors(CertificateStore.Read(File.ReadAllBytes(file.Path), file.Password, wantsKey: false).Certificates);
        }
        catch (CertificateStoreException fault)
        {
            throw new CertificateStoreException($"{file} {fault.Message}", fault);
        }
    }

    /// <summary>
    /// Returns a string property of a JSON object, or null if the property is missing or the document is not such an object.
    /// </summary>
    public static string? TextIn(byte[] document, string name)
    {
        try
        {
            using var json = JsonDocument.Parse(document);
            return json.RootElement.ValueKind == JsonValueKind.Object && json.RootElement.TryGetProperty(name, out var text) && text.ValueKind == JsonValueKind.String
                ? text.GetString() : null;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the one-word OAuth error code (RFC 6749) of a response. Nothing else is quoted, because the body could contain anything.
    /// </summary>
    private static string Reason(byte[] body) =>
        TextIn(body, "error") is { Length: > 0 and < 64 } word && word.All(c => char.IsAsciiLetter(c) || c == '_') ? $": {word}" : "";
}
