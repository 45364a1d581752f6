using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>A public key of whoever gives out tokens (RFC 7517). Immutable; any thread.</summary>
internal sealed class SigningKey
{
    private readonly RSAParameters? _rsa;
    private readonly ECParameters? _curve;

    private SigningKey(string? id, RSAParameters rsa) => (Id, _rsa) = (id, rsa);

    private SigningKey(string? id, ECParameters curve) => (Id, _curve) = (id, curve);

    /// <summary>By which tokens name it; null for none.</summary>
    public string? Id { get; }

    /// <summary>The keys of a document that tokens can be signed with. What is of another kind is passed over.</summary>
    /// <exception cref="FormatException">The document is none of keys.</exception>
    public static IReadOnlyList<SigningKey> ReadAll(byte[] document)
    {
        try
        {
            using var parsed = JsonDocument.Parse(document);
            return parsed.RootElement.ValueKind == JsonValueKind.Object && parsed.RootElement.TryGetProperty("keys", out var keys)
                && keys.ValueKind == JsonValueKind.Array
                ? [.. keys.EnumerateArray().Select(Read).OfType<SigningKey>()] : throw new FormatException("it has no list of keys");
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            throw new FormatException("it is no JSON", fault);
        }
    }

    /// <summary>True when this key has signed the token in the way that the token says. A way that does not fit the key is none.</summary>
    public bool HasSigned(BearerToken token)
    {
        var hash = token.Algorithm is [_, _, '2', '5', '6'] ? HashAlgorithmName.SHA256
            : token.Algorithm is [_, _, '3', '8', '4'] ? HashAlgorithmName.SHA384
            : token.Algorithm is [_, _, '5', '1', '2'] ? HashAlgorithmName.SHA512 : default;
        if (hash.Name is null)
        {
            return false;
        }

        try
        {
            switch (token.Algorithm[..2])
            {
                case "RS" or "PS" when _rsa is { } parameters:
                    using (var rsa = RSA.Create(parameters))
                    {
                        return rsa.VerifyData(token.Signed, token.Signature, hash, token.Algorithm[0] == 'R' ? RSASignaturePadding.Pkcs1 : RSASignaturePadding.Pss);
                    }

                case "ES" when _curve is { } parameters && parameters.Q.X!.Length == CoordinateBytes(hash):
                    using (var curve = ECDsa.Create(parameters))
                    {
                        return curve.VerifyData(token.Signed, token.Signature, hash);
                    }

                default:
                    return false;
            }
        }
        catch (CryptographicException)
        {
            return false; // The provider's key is none, or this system does not do such.
        }
    }

    // Each hash goes with one curve.
    private static int CoordinateBytes(HashAlgorithmName hash) => hash == HashAlgorithmName.SHA256 ? 32 : hash == HashAlgorithmName.SHA384 ? 48 : 66;

    private static SigningKey? Read(JsonElement key)
    {
        if (key.ValueKind != JsonValueKind.Object || Text(key, "use") is not (null or "sig"))
        {
            return null;
        }

        var id = Text(key, "kid");
        return Text(key, "kty") switch
        {
            "RSA" when Bytes(key, "n") is { Length: >= 256 } modulus && Bytes(key, "e") is { } exponent =>
                new SigningKey(id, new RSAParameters { Modulus = modulus, Exponent = exponent }),
            "EC" when CurveOf(Text(key, "crv")) is { } curve && Bytes(key, "x") is { } x && Bytes(key, "y") is { } y =>
                new SigningKey(id, new ECParameters { Curve = curve, Q = new ECPoint { X = x, Y = y } }),
            _ => null,
        };
    }

    private static ECCurve? CurveOf(string? name) => name switch
    {
        "P-256" => ECCurve.NamedCurves.nistP256,
        "P-384" => ECCurve.NamedCurves.nistP384,
        "P-521" => ECCurve.NamedCurves.nistP521,
        _ => null,
    };

    private static string? Text(JsonElement key, string name) =>
        key.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static byte[]? Bytes(JsonElement key, string name)
    {
        try
        {
            return Text(key, name) is { } text ? Base64Url.DecodeFromChars(text) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
