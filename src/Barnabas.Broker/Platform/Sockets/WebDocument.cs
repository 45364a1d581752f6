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
    private const int MaxBytes = 1 << 20;

    /// <summary>
    /// Fetches a document asynchronously. <paramref name="done"/> runs on the thread pool with the bytes, or with null and an error.
    /// Redirects are not followed, because the operator chose the server.
    /// </summary>
    public static void Fetch(WebDocumentRequest documentRequest, Action<byte[]?, string?> done) =>
        Task.Run(async () =>
        {
            var (bytes, error) = await FetchAsync(documentRequest).ConfigureAwait(false);
            done(bytes, error);
        });

    private static async Task<(byte[]? Bytes, string? Error)> FetchAsync(WebDocumentRequest documentRequest)
    {
        var url = documentRequest.Url;
        try
        {
            if (url.IsFile)
            {
                return (await File.ReadAllBytesAsync(url.LocalPath).ConfigureAwait(false), null);
            }

            using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false };
            if (documentRequest.TrustedCas is { } authorities)
            {
                var anchors = ReadTrustAnchors(authorities);
                handler.SslOptions.CertificateChainPolicy = anchors.CreatePolicy();
                handler.SslOptions.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    anchors.Validate(chain, errors) is var remainingErrors && remainingErrors == SslPolicyErrors.None
                        ? true
                        : throw new AuthenticationException($"the server's certificate is rejected by {authorities}: {remainingErrors}");
            }

            using var client = new HttpClient(handler)
            {
                Timeout = TimeSpan.FromMilliseconds(documentRequest.TimeoutMs),
                MaxResponseContentBufferSize = MaxBytes,
            };
            using var request = CreateRequest(documentRequest);
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Created
                ? (body, null)
                : (null, $"{url} returned HTTP {(int)response.StatusCode}{FormatOAuthError(body)}");
        }
        catch (OperationCanceledException)
        {
            return (null, $"{url} did not respond within {documentRequest.TimeoutMs / 1000.0:0.###} s");
        }
        catch (Exception exception)
            when (exception is HttpRequestException or IOException or UnauthorizedAccessException or CertificateStoreException)
        {
            return (
                null,
                $"cannot fetch {url}: {exception.Message}"
                    + (exception.InnerException is { } inner and not IOException ? $" ({inner.Message})" : "")
            );
        }
    }

    private static HttpRequestMessage CreateRequest(WebDocumentRequest documentRequest)
    {
        var request = new HttpRequestMessage(documentRequest.Form is null ? HttpMethod.Get : HttpMethod.Post, documentRequest.Url);
        if (documentRequest.Form is { } form)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(form))
            {
                Headers = { ContentType = new("application/x-www-form-urlencoded") },
            };
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        }

        if (documentRequest.Credentials is { } credentials)
        {
            request.Headers.Authorization = new AuthenticationHeaderValue(
                "Basic",
                Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials))
            );
        }

        return request;
    }

    // The file is read each time, because it can be renewed while the broker runs.
    private static TrustAnchors ReadTrustAnchors(TruststoreFile file)
    {
        try
        {
            return new TrustAnchors(CertificateStore.Read(File.ReadAllBytes(file.Path), file.Password, includeKey: false).Certificates);
        }
        catch (CertificateStoreException exception)
        {
            throw new CertificateStoreException($"{file} {exception.Message}", exception);
        }
    }

    /// <summary>
    /// Returns a string property of a JSON object, or null if the property is missing or the document is not such an object.
    /// </summary>
    public static string? GetJsonString(byte[] document, string name)
    {
        try
        {
            using var json = JsonDocument.Parse(document);
            return
                json.RootElement.ValueKind == JsonValueKind.Object
                && json.RootElement.TryGetProperty(name, out var text)
                && text.ValueKind == JsonValueKind.String
                ? text.GetString()
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the one-word OAuth error code (RFC 6749) of a response. Nothing else is quoted, because the body could contain anything.
    /// </summary>
    private static string FormatOAuthError(byte[] body) =>
        GetJsonString(body, "error") is { Length: > 0 and < 64 } word && word.All(c => char.IsAsciiLetter(c) || c == '_')
            ? $": {word}"
            : "";
}
