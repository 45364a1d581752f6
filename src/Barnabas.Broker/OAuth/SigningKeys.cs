using System.Text.Json;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.OAuth;

/// <summary>Fetches a document asynchronously. The callback receives its bytes, or null and an error message, on any thread.</summary>
internal delegate void FetchDocument(Action<byte[]?, string?> done);

/// <summary>
/// The public keys of a token issuer (JWKS). They are fetched when the first token arrives, then on a timer, and when a token names an
/// unknown key. The last key set stays valid while the issuer is unreachable. Any thread.
/// </summary>
/// <param name="fetch">Fetches the key set.</param>
/// <param name="loop">Owns the refresh timer.</param>
/// <param name="clock">Limits how often unknown keys cause a fetch.</param>
/// <param name="refreshMs">sasl.oauthbearer.jwks.endpoint.refresh.ms.</param>
/// <param name="retryMs">The backoff after a failed fetch: sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms.</param>
/// <param name="report">Notified when the issuer becomes unreachable, and when it is reachable again.</param>
internal sealed class SigningKeys(FetchDocument fetch, Loop loop, IClock clock, long refreshMs, long retryMs, Action<string> report)
{
    /// <summary>
    /// The bounds of the refresh delay: a configured 0 must not flood the issuer, and a very large value must not overflow the timer.
    /// </summary>
    private const long MinDelayMs = 100,
        MaxDelayMs = int.MaxValue;

    /// <summary>The minimum time between fetches caused by unknown key IDs, which any client can send.</summary>
    private const long UnknownKeyMs = 60_000;
    private const long Never = -1;

    /// <summary>The minimum RSA key size. The JWT library would accept shorter keys, which can be factored.</summary>
    private const int MinRsaBits = 2048;

    private readonly Lock _lock = new();
    private readonly List<Action> _waiting = [];
    private IReadOnlyList<SecurityKey>? _keys;
    private long _lastFetchMs = Never;
    private bool _isFetching;

    // Owned by the loop.
    private LoopTimer? _timer;
    private bool _isStopped;

    /// <summary>The error of the last fetch, or null if it succeeded.</summary>
    public string? LastError { get; private set; }

    private long NowMs => clock.MonotonicUs / 1000;

    /// <summary>Parses the signing keys of a JWKS document (RFC 7517). Invalid keys and keys of other types are skipped.</summary>
    /// <exception cref="FormatException">The document is not a key set.</exception>
    public static IReadOnlyList<SecurityKey> ReadAll(byte[] document)
    {
        // Keys are parsed individually, because the library rejects a whole document that has one invalid key.
        try
        {
            using var parsed = JsonDocument.Parse(document);
            return
                parsed.RootElement.ValueKind == JsonValueKind.Object
                && parsed.RootElement.TryGetProperty("keys", out var keys)
                && keys.ValueKind == JsonValueKind.Array
                ? [.. keys.EnumerateArray().Select(key => Read(key.GetRawText())).OfType<SecurityKey>()]
                : throw new FormatException("the document has no keys array");
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new FormatException("the document is not valid JSON", exception);
        }
    }

    /// <summary>Returns the keys that match a key ID. An empty <paramref name="id"/> matches all keys.</summary>
    public IReadOnlyList<SecurityKey> FindKeys(string id) =>
        [.. (Volatile.Read(ref _keys) ?? []).Where(key => id.Length == 0 || string.IsNullOrEmpty(key.KeyId) || key.KeyId == id)];

    /// <summary>Fetches the keys unless they were fetched recently. Calls <paramref name="done"/> in either case.</summary>
    public void Refresh(Action done) => Fetch(LastError is not null ? retryMs : UnknownKeyMs, done);

    /// <summary>Stops the periodic refresh.</summary>
    public void Stop() =>
        loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                _timer?.Cancel();
            })
        );

    private void ScheduleRefresh(long delayMs) =>
        loop.Post(
            new ActionTask(() =>
            {
                if (!_isStopped)
                {
                    (_timer ??= new LoopTimer(loop, () => Fetch(0, static () => { }))).Set(Math.Clamp(delayMs, MinDelayMs, MaxDelayMs));
                }
            })
        );

    private void Fetch(long minAgeMs, Action done)
    {
        lock (_lock)
        {
            if (!_isFetching && _lastFetchMs != Never && NowMs - _lastFetchMs < minAgeMs)
            {
                done();
                return;
            }

            _waiting.Add(done);
            if (_isFetching)
            {
                return;
            }

            _isFetching = true;
            _lastFetchMs = NowMs;
        }

        fetch(OnFetched);
    }

    private static SecurityKey? Read(string json)
    {
        try
        {
            // As in Kafka, the key's parameters define the key, and an attached certificate is ignored.
            var webKey = new JsonWebKey(json);
            webKey.X5c.Clear();
            return
                webKey.Use is null or JsonWebKeyUseNames.Sig
                && JsonWebKeyConverter.TryConvertToSecurityKey(webKey, out var key)
                && key is RsaSecurityKey { KeySize: >= MinRsaBits } or ECDsaSecurityKey
                ? key
                : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private void OnFetched(byte[]? document, string? problem)
    {
        IReadOnlyList<SecurityKey>? keys = null;
        if (document is not null)
        {
            try
            {
                keys = ReadAll(document);
                problem = keys.Count == 0 ? "the document has no usable signing key" : null;
            }
            catch (FormatException exception)
            {
                problem = exception.Message;
            }
        }

        Action[] waiting;
        lock (_lock)
        {
            // An empty key set also replaces the cached keys, because it means that the issuer has withdrawn every key.
            if (keys is not null)
            {
                Volatile.Write(ref _keys, keys);
            }

            if (problem != LastError)
            {
                report(
                    problem is null
                        ? "the token issuer's signing keys are available again"
                        : "cannot fetch the token issuer's signing keys, "
                            + $"{(_keys is null or [] ? "so all tokens are rejected" : "so the cached keys remain in use")}: {problem}"
                );
            }

            LastError = problem;
            _isFetching = false;
            waiting = [.. _waiting];
            _waiting.Clear();
        }

        ScheduleRefresh(problem is null ? refreshMs : Math.Min(refreshMs, retryMs));
        Array.ForEach(waiting, done => done());
    }
}
