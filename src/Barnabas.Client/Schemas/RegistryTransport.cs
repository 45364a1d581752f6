using System.Net.Http.Headers;
using System.Net.Security;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.Options;

namespace Barnabas.Client.Schemas;

/// <summary>Sends each request to the first URL of a registry that responds. Requests must be safe to repeat. Thread-safe.</summary>
internal sealed class RegistryTransport(
    Uri[] urls,
    ClientSecurity tls,
    Func<AuthenticationHeaderValue?> authorize,
    TimeSpan timeout,
    Action<string>? warn,
    bool usesProxy = true
) : IDisposable
{
    private const string MediaType = "application/vnd.schemaregistry.v1+json";

    // A response is in memory several times while it is parsed.
    private static readonly long MaxResponseBytes = Math.Min(64 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 32);

    // The TLS options of an HttpClient are fixed, so a renewal replaces it. The previous one completes its requests, and then its idle
    // connections expire.
    private readonly ReloadedFiles<HttpClient>[] _clients = Array.ConvertAll(urls, url =>
        TlsSettings.Watch(
            url.Scheme == Uri.UriSchemeHttps ? tls : new(),
            options => CreateClient(url, options(url.IdnHost), timeout, usesProxy),
            warn
        )
    );
    private readonly bool[] _isChecked = new bool[urls.Length];
    private volatile int _preferred;

    /// <summary>
    /// Runs before the first request to each URL, and again after that URL has failed. Its exception ends the request. Set it before use.
    /// </summary>
    public RegistryCheck? Check { get; set; }

    /// <summary>Further headers of every request.</summary>
    public KeyValuePair<string, string>[] Headers { get; init; } = [];

    /// <summary>Parses URLs that are separated by commas. An error never quotes them, because they may contain a password.</summary>
    public static Uri[] ParseUrls(string text, string origin) =>
        text.Contains('@', StringComparison.Ordinal)
            ? throw new ArgumentException($"{origin}: a URL must not contain credentials; set basic.auth.user.info in a properties file")
            : Array.ConvertAll(text.Split(',', StringSplitOptions.TrimEntries), each =>
                Uri.TryCreate(each.TrimEnd('/') + "/", UriKind.Absolute, out var url)
                && url is { Scheme: "http" or "https", Query: "", Fragment: "" }
                    ? url
                    : throw new ArgumentException($"{origin}: expected URLs such as https://HOST:8081, separated by commas")
            );

    /// <exception cref="IOException">The registry has rejected the request, or no URL has a working registry.</exception>
    public async Task<T> SendAsync<T>(
        HttpMethod method,
        string path,
        string? body,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
    {
        var (first, failures) = (_preferred, new List<string>());
        foreach (var index in Enumerable.Range(first, urls.Length).Select(each => each % urls.Length))
        {
            using var request = CreateRequest(method, index, path);
            request.Content = body is null ? null : new StringContent(body, new MediaTypeHeaderValue(MediaType));
            try
            {
                await CheckAsync(index, cancellationToken).ConfigureAwait(false);
                using var response = await _clients[index].Get().SendAsync(request, cancellationToken).ConfigureAwait(false);
                _preferred = index;
                return Read(
                    (int)response.StatusCode,
                    await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false),
                    type,
                    urls[index]
                );
            }
            catch (Exception e) when (e is HttpRequestException or InvalidDataException or RegistryRequestException { Status: >= 500 })
            {
                var hint = e is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                    ? " (for a private CA, set ssl.ca.location)"
                    : "";
                failures.Add($"{urls[index]}: {e.GetBaseException().Message}{hint}");
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                failures.Add($"{urls[index]}: no response within {timeout.TotalMilliseconds} ms");
            }

            _isChecked[index] = false;
        }

        throw new IOException(
            $"the request failed; check the URL, and that a schema registry runs there:\n  {string.Join("\n  ", failures)}"
        );
    }

    public void Dispose() => Array.ForEach(_clients, client => client.Latest.Dispose());

    private HttpRequestMessage CreateRequest(HttpMethod method, int index, string path)
    {
        var request = new HttpRequestMessage(method, urls[index].AbsoluteUri + path);
        request.Headers.Authorization = authorize();
        foreach (var (name, value) in Headers)
        {
            request.Headers.Add(name, value);
        }

        request.Headers.Accept.ParseAdd($"{MediaType}, application/json");
        return request;
    }

    private async Task CheckAsync(int index, CancellationToken cancellationToken)
    {
        if (Check is null || _isChecked[index])
        {
            return;
        }

        using var request = CreateRequest(HttpMethod.Get, index, RegistryIdentity.Path);
        using var response = await _clients[index].Get().SendAsync(request, cancellationToken).ConfigureAwait(false);
        var body = await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false);
        await Check(urls[index], RegistryIdentity.ReadOwner(Encoding.UTF8.GetString(body)), cancellationToken).ConfigureAwait(false);
        _isChecked[index] = (int)response.StatusCode is < 500 and not 401;
    }

    private static HttpClient CreateClient(Uri url, SslClientAuthenticationOptions tls, TimeSpan timeout, bool usesProxy) =>
        new(
            new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseCookies = false,
                UseProxy = usesProxy && !url.IsLoopback,
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),
                SslOptions = url.Scheme == Uri.UriSchemeHttps ? tls : new(),
            }
        )
        {
            Timeout = timeout,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };

    private static T Read<T>(int status, byte[] body, JsonTypeInfo<T> type, Uri url)
    {
        return status switch
        {
            < 300 => Parse(type),
            < 400 => throw new InvalidDataException($"the server redirects (HTTP {status}); use the final URL"),
            401 => throw new RegistryRequestException(
                status,
                status,
                $"authentication at {url} failed; check basic.auth.user.info or the SASL credentials"
            ),
            _ => throw CreateError(Parse(RegistryJson.Default.RegistryFailure)),
        };

        RegistryRequestException CreateError(RegistryFailure failure) =>
            new(status, failure.Code, $"{failure.Message} (error {failure.Code})");

        TBody Parse<TBody>(JsonTypeInfo<TBody> expected)
        {
            try
            {
                return JsonSerializer.Deserialize(body, expected) ?? throw new JsonException();
            }
            catch (JsonException)
            {
                throw new InvalidDataException($"the response (HTTP {status}) is not from a schema registry");
            }
        }
    }
}
