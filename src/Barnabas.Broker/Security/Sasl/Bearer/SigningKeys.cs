using System.Text.Json;
using Barnabas.Base.Seams;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>Fetches a document without waiting: gives its bytes, or null and why there are none, on any thread.</summary>
internal delegate void FetchDocument(Action<byte[]?, string?> done);

/// <summary>
/// The public keys of whoever gives out tokens. They are fetched when the first token comes, and again when they are old or a token names another: one
/// that cannot be reached is asked again later, and what it said last holds until then. Any thread.
/// </summary>
/// <param name="fetch">Gets its document.</param>
/// <param name="clock">Says how old it is.</param>
/// <param name="refreshMs">sasl.oauthbearer.jwks.endpoint.refresh.ms.</param>
/// <param name="retryMs">How long it is left alone after it has not answered: sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms.</param>
/// <param name="report">Told when the issuer cannot be reached, and when it can again.</param>
internal sealed class SigningKeys(FetchDocument fetch, IClock clock, long refreshMs, long retryMs, Action<string> report)
{
    /// <summary>Anybody can name keys that there are not.</summary>
    private const long UnknownKeyMs = 60_000;
    private const long Never = -1;

    /// <summary>The library would take shorter ones, which can be computed from what everybody knows.</summary>
    private const int RsaBitsMin = 2048;

    private readonly Lock _gate = new();
    private readonly List<Action> _waiting = [];
    private IReadOnlyList<SecurityKey>? _keys;
    private long _askedMs = Never;
    private bool _isAsking;

    /// <summary>Why the issuer could not be asked the last time; null when it could.</summary>
    public string? Problem { get; private set; }

    private long NowMs => clock.MonotonicUs / 1000;

    /// <summary>The keys of a document (RFC 7517) that tokens can be signed with. What is of another kind, or broken, is passed over.</summary>
    /// <exception cref="FormatException">The document is none of keys.</exception>
    public static IReadOnlyList<SecurityKey> ReadAll(byte[] document)
    {
        // Key by key: the library's reader of whole documents refuses all for one that is broken.
        try
        {
            using var parsed = JsonDocument.Parse(document);
            return parsed.RootElement.ValueKind == JsonValueKind.Object && parsed.RootElement.TryGetProperty("keys", out var keys)
                && keys.ValueKind == JsonValueKind.Array
                ? [.. keys.EnumerateArray().Select(key => Read(key.GetRawText())).OfType<SecurityKey>()] : throw new FormatException("it has no list of keys");
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            throw new FormatException("it is no JSON", fault);
        }
    }

    /// <summary>The keys that may have signed a token which names this one, or none where <paramref name="id"/> is empty.</summary>
    public IReadOnlyList<SecurityKey> Named(string id)
    {
        var keys = Volatile.Read(ref _keys) ?? [];
        if (Volatile.Read(ref _askedMs) is not Never and var askedMs && NowMs - askedMs >= refreshMs)
        {
            Ask(static () => { });
        }

        return [.. keys.Where(key => id.Length == 0 || string.IsNullOrEmpty(key.KeyId) || key.KeyId == id)];
    }

    /// <summary>Asks the issuer, unless it was asked just now; <paramref name="done"/> runs in either case.</summary>
    public void Ask(Action done)
    {
        lock (_gate)
        {
            var restMs = Problem is not null ? retryMs : UnknownKeyMs;
            if (!_isAsking && _askedMs != Never && NowMs - _askedMs < restMs)
            {
                done();
                return;
            }

            _waiting.Add(done);
            if (_isAsking)
            {
                return;
            }

            (_isAsking, _askedMs) = (true, NowMs);
        }

        fetch(Take);
    }

    private static SecurityKey? Read(string json)
    {
        try
        {
            // The key is what its numbers say, as for Kafka, and not a certificate that comes with it.
            var written = new JsonWebKey(json);
            written.X5c.Clear();
            return written.Use is null or JsonWebKeyUseNames.Sig && JsonWebKeyConverter.TryConvertToSecurityKey(written, out var key)
                && key is RsaSecurityKey { KeySize: >= RsaBitsMin } or ECDsaSecurityKey ? key : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private void Take(byte[]? document, string? problem)
    {
        IReadOnlyList<SecurityKey>? keys = null;
        if (document is not null)
        {
            try
            {
                keys = ReadAll(document);
                problem = keys.Count == 0 ? "it has no key that tokens can be signed with" : null;
            }
            catch (FormatException fault)
            {
                problem = fault.Message;
            }
        }

        Action[] waiting;
        lock (_gate)
        {
            if (problem is null)
            {
                Volatile.Write(ref _keys, keys);
            }

            if (problem != Problem)
            {
                report(problem is null ? "the keys of the tokens' issuer are there again"
                    : $"the keys of the tokens' issuer cannot be had, {(_keys is null ? "so no token is taken" : "so those that are known hold on")}: {problem}");
            }

            (Problem, _isAsking) = (problem, false);
            waiting = [.. _waiting];
            _waiting.Clear();
        }

        Array.ForEach(waiting, done => done());
    }
}
