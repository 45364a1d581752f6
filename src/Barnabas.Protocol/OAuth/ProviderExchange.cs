using System.Net;
using System.Net.Http.Headers;
using System.Security.Authentication;
using System.Text;

namespace Barnabas.Protocol.OAuth;

/// <summary>The outcome of a request to an identity provider. Immutable.</summary>
/// <param name="Body">The response, or null if the request failed.</param>
/// <param name="Error">Why the request failed, or null.</param>
/// <param name="IsTransient">Whether the same request may succeed later.</param>
public readonly record struct ProviderResponse(byte[]? Body, string? Error, bool IsTransient = false);

/// <summary>Sends one HTTP request to an identity provider, through a handler that the caller supplies. Stateless.</summary>
public static class ProviderExchange
{
    private const int MaxBytes = 1 << 20;

    /// <summary>Sends a request, and returns the response or the reason for the failure.</summary>
    /// <param name="handler">Connects to the server. It must not follow redirects, and the caller disposes of it.</param>
    /// <param name="url">The address of the document or the endpoint.</param>
    /// <param name="form">The URL-encoded form to post, or null for a GET request.</param>
    /// <param name="credentials">The Basic authentication credentials as <c>name:password</c>, or null.</param>
    /// <param name="timeoutMs">The time limit of the whole exchange.</param>
    public static async Task<ProviderResponse> SendAsync(
        HttpMessageHandler handler,
        Uri url,
        string? form,
        string? credentials,
        long timeoutMs
    )
    {
        try
        {
            using var client = new HttpClient(handler, disposeHandler: false)
            {
                Timeout = TimeSpan.FromMilliseconds(timeoutMs),
                MaxResponseContentBufferSize = MaxBytes,
            };
            using var request = CreateRequest(url, form, credentials);
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            var status = (int)response.StatusCode;
            return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.Created
                ? new(body, null)
                : new(null, $"{url} returned HTTP {status}{FormatOAuthError(body)}", IsTransient: status is >= 500 or 408 or 429);
        }
        catch (OperationCanceledException)
        {
            return new(null, $"{url} did not respond within {timeoutMs / 1000.0:0.###} s", IsTransient: true);
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException)
        {
            return new(null, DescribeFailure(url, exception), IsTransient: exception.InnerException is not AuthenticationException);
        }
    }

    /// <summary>Returns the message for an exception that prevented reading a URL.</summary>
    public static string DescribeFailure(Uri url, Exception exception) =>
        $"cannot fetch {url}: {exception.Message}"
        + (exception.InnerException is { } inner and not IOException ? $" ({inner.GetBaseException().Message})" : "");

    private static HttpRequestMessage CreateRequest(Uri url, string? form, string? credentials)
    {
        var request = new HttpRequestMessage(form is null ? HttpMethod.Get : HttpMethod.Post, url);
        if (form is not null)
        {
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(form))
            {
                Headers = { ContentType = new("application/x-www-form-urlencoded") },
            };
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        }

        if (credentials is not null)
        {
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));
        }

        return request;
    }

    /// <summary>
    /// Returns the one-word OAuth error code (RFC 6749) of a response. Nothing else is quoted, because the body could contain anything.
    /// </summary>
    private static string FormatOAuthError(byte[] body) =>
        JsonFields.GetString(body, "error") is { Length: > 0 and < 64 } word && word.All(c => char.IsAsciiLetter(c) || c == '_')
            ? $": {word}"
            : "";
}
