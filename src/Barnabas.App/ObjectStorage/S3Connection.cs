using System.Diagnostics;
using System.Xml;
using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;
using Barnabas.Base.Failures;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.App.ObjectStorage;

/// <summary>Configures the SDK's client, limits the duration of its calls, and translates their failures. Thread-safe.</summary>
/// <param name="bucket">The settings.</param>
/// <param name="onRetry">Receives the warnings of a command, whose calls are then retried for minutes.</param>
/// <param name="time">The clock of the timeouts, or null for the system's.</param>
internal sealed class S3Connection(BucketSettings bucket, Action<string>? onRetry = null, TimeProvider? time = null) : IDisposable
{
    private const int MaxRetries = 2,
        MaxCauseLength = 400,
        InitialBackoffMs = 500,
        MaxBackoffMs = 15_000,
        MaxOutageMs = 600_000;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _closing = new();
    private AmazonS3Client? _client;
    private volatile bool _hasResponded;
    private bool _hasWarned;

    public string Location { get; } = bucket.Endpoint is null ? $"s3://{bucket.Name}" : $"s3://{bucket.Name} at {bucket.Endpoint}";

    // A search for credentials can block or fail, which must not affect the broker's startup.
    private AmazonS3Client Client
    {
        get
        {
            lock (_lock)
            {
                _closing.Token.ThrowIfCancellationRequested();
                return _client ??= CreateClient();
            }
        }
    }

    /// <summary>Sends one request, and waits for its response. The action is for errors, as in "read KEY".</summary>
    public T Call<T>(string action, Func<AmazonS3Client, CancellationToken, Task<T>> send) =>
        Transfer(action, attempts: 1, (client, deadline) => send(client, deadline.Token));

    /// <summary>Like <see cref="Call"/>, for a request that reports its progress, and is repeated after a temporary failure.</summary>
    public T Transfer<T>(string action, int attempts, Func<AmazonS3Client, ProgressDeadline, Task<T>> send)
    {
        var watch = Stopwatch.StartNew();
        for (var attempt = 1; ; attempt++)
        {
            // The SDK's own timeout does not cover a body that stalls. A proxy's buffers hide progress, so repetitions wait longer.
            var timeoutMs = (int)Math.Min(int.MaxValue, (long)bucket.TimeoutMs << (Math.Min(attempt, attempts) - 1));
            using var deadline = new ProgressDeadline(timeoutMs, time ?? TimeProvider.System, _closing.Token);
            try
            {
                var result = send(Client, deadline).GetAwaiter().GetResult();
                (_hasResponded, _hasWarned) = (true, false);
                return result;
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                var cause = deadline.Token.IsCancellationRequested
                    ? $"no progress within {timeoutMs} ms ({BucketSettings.TimeoutKey})"
                    : Describe(e);
                var message = $"cannot {action} in {Location}: {cause}";
                var mayRetry = onRetry is null ? attempt < attempts : watch.ElapsedMilliseconds < MaxOutageMs;
                if (!mayRetry || !IsTemporary(e) || _closing.IsCancellationRequested)
                {
                    throw new TieredStorageException(message);
                }

                if (!Interlocked.Exchange(ref _hasWarned, true))
                {
                    onRetry?.Invoke($"{message}; retrying for up to {MaxOutageMs / 60_000} minutes");
                }

                _closing.Token.WaitHandle.WaitOne((int)new RetryBackoff(InitialBackoffMs, MaxBackoffMs).GetDelayMs(attempt - 1));
            }
        }
    }

    /// <summary>Fails the running calls and all later ones. It does not wait for a search for credentials.</summary>
    public void Dispose()
    {
        _closing.Cancel();
        _client?.Dispose();
    }

    // The text of a response is never shown, because servers and proxies repeat the request's credentials in it.
    private static string DescribeResponse(AmazonServiceException response)
    {
        var code = response.ErrorCode is { Length: <= 64 } name && name.All(char.IsAsciiLetter) ? name : "";
        var advice = (code, (int)response.StatusCode) switch
        {
            ("NoSuchBucket", _) => $"; create the bucket, or correct {BucketSettings.NameKey}",
            ("InvalidAccessKeyId", _) => $"; check {BucketSettings.KeyIdKey}",
            ("SignatureDoesNotMatch", _) => $"; check {BucketSettings.SecretKey}",
            ("RequestTimeTooSkewed", _) => "; correct this host's clock",
            ("InvalidObjectState", _) => "; restore the archived object, and remove the bucket's lifecycle rule",
            ("AuthorizationHeaderMalformed", _) => $"; check {BucketSettings.RegionKey} and {BucketSettings.EndpointKey}",
            (_, 401 or 403) => "; check the credentials and their permissions",
            _ => "",
        };
        return $"HTTP {(int)response.StatusCode} {code}".TrimEnd() + advice;
    }

    // If the server has never responded, a network error probably means a wrong endpoint.
    private bool IsTemporary(Exception error) =>
        error switch
        {
            AmazonServiceException { StatusCode: not 0 } response => (int)response.StatusCode is 408 or 429 or 500 or 502 or 503 or 504
                || response.ErrorCode == "RequestTimeout",
            OperationCanceledException or HttpRequestException or IOException or TimeoutException => _hasResponded,
            _ => error.InnerException is { } inner && IsTemporary(inner),
        };

    private string Describe(Exception error)
    {
        var text = error switch
        {
            AmazonUnmarshallingException or XmlException => $"the response is not that of an S3 server; check {BucketSettings.EndpointKey}",
            AmazonServiceException { StatusCode: not 0 } response => DescribeResponse(response),
            HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } => "the response is not valid HTTP",
            HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
                $"the TLS handshake has failed ({error.GetBaseException().Message}); check {BucketSettings.EndpointKey}",
            { InnerException: { } inner } => Describe(inner),
            _ => error.Message.ReplaceLineEndings(" "),
        };
        text =
            bucket.Keys is var (id, secret) && error is not AmazonServiceException
                ? text.Replace(secret, "***", StringComparison.Ordinal).Replace(id, "***", StringComparison.Ordinal)
                : text;
        return text[..Math.Min(text.Length, MaxCauseLength)];
    }

    private AmazonS3Client CreateClient()
    {
        if (
            bucket.Endpoint is null
            && Array.Find(["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"], name => Environment.GetEnvironmentVariable(name) is [_, ..])
                is { } variable
        )
        {
            throw new TieredStorageException(
                $"the broker does not use {variable}; unset it for Amazon S3, or set {BucketSettings.EndpointKey}"
            );
        }

        var region = RegionEndpoint.GetBySystemName(bucket.Region);
        var config = new AmazonS3Config
        {
            RegionEndpoint = region,
            AuthenticationRegion = bucket.Region,
            ForcePathStyle = bucket.UsesPathStyle,
            RetryMode = RequestRetryMode.Standard,
            MaxErrorRetry = MaxRetries,

            // Only the broker's configuration selects where records go. The mode "auto" would query the instance metadata.
            IgnoreConfiguredEndpointUrls = true,
            HttpClientFactory = new S3HttpClients(),
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,

            // Many compatible servers store or reject checksum trailers. Content-MD5 protects the uploads instead.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (bucket.Endpoint is not null)
        {
            config.ServiceURL = bucket.Endpoint;
        }

        if (bucket.Keys is var (id, secret))
        {
            return new(new BasicAWSCredentials(id, secret), config);
        }

        // Under Native AOT, the SDK cannot load this client by its name.
        GlobalRuntimeDependencyRegistry.Instance.RegisterSecurityTokenServiceClient(_ => new AmazonSecurityTokenServiceClient(
            new AnonymousAWSCredentials(),
            region
        ));
        return new(config);
    }
}
