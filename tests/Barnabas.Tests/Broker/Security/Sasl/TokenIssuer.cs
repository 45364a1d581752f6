using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;

namespace Barnabas.Tests.Broker.Security.Sasl;

/// <summary>Issues signed tokens, and publishes the keys that verify them. Owned by its test.</summary>
internal sealed class TokenIssuer : IDisposable
{
    private readonly RSA _rsa = RSA.Create(2048);
    private readonly ECDsa _curve = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>The ID of the RSA key. The ID of the EC key has the prefix ec-.</summary>
    public string KeyId { get; set; } = "one";

    /// <summary>The JWKS document.</summary>
    public byte[] Keys
    {
        get
        {
            var (rsa, curve) = (_rsa.ExportParameters(false), _curve.ExportParameters(false));
            return JsonSerializer.SerializeToUtf8Bytes(
                new
                {
                    keys = new object[]
                    {
                        new
                        {
                            kty = "oct",
                            kid = "no",
                            k = "AAAA",
                        },
                        new
                        {
                            kty = "RSA",
                            kid = 7,
                            n = "?",
                        },
                        new
                        {
                            kty = "RSA",
                            use = "enc",
                            kid = "enc",
                            n = Encode(rsa.Modulus!),
                            e = Encode(rsa.Exponent!),
                        },
                        new
                        {
                            kty = "RSA",
                            use = "sig",
                            kid = KeyId,
                            n = Encode(rsa.Modulus!),
                            e = Encode(rsa.Exponent!),
                            x5c = (string[])[Certificate()],
                        },
                        new
                        {
                            kty = "EC",
                            crv = "P-256",
                            kid = "ec-" + KeyId,
                            x = Encode(curve.Q.X!),
                            y = Encode(curve.Q.Y!),
                        },
                    },
                }
            );
        }
    }

    /// <summary>Creates a token with the given claims. The expiry is in seconds from the tests' fixed time.</summary>
    public string Token(
        string algorithm = "RS256",
        long expiresInSeconds = 600,
        string user = "alice",
        string issuer = "https://id.example.org",
        string audience = "kafka",
        string? keyId = null,
        string extraHeader = ""
    )
    {
        var nowS = TestUsers.NowMs / 1000;
        keyId ??= algorithm[0] == 'E' ? "ec-" + KeyId : KeyId;
        return Sign(
            $$"""{"alg":"{{algorithm}}","kid":"{{keyId}}"{{(extraHeader.StartsWith("\"crit", StringComparison.Ordinal) ? "," + extraHeader : "")}}}""",
            $$"""{"sub":"{{user}}","iss":"{{issuer}}","aud":["other","{{audience}}"],"scope":"read write","iat":{{nowS - 5}},"exp":{{nowS + expiresInSeconds}}}""",
            algorithm
        );
    }

    /// <summary>Signs a header and claims without validating them.</summary>
    public string Sign(string header, string claims, string algorithm)
    {
        var text = $"{Encode(Encoding.UTF8.GetBytes(header))}.{Encode(Encoding.UTF8.GetBytes(claims))}";
        var bytes = Encoding.ASCII.GetBytes(text);
        var signature = algorithm switch
        {
            "none" => [],
            "ES256" => _curve.SignData(bytes, HashAlgorithmName.SHA256),
            "PS512" => _rsa.SignData(bytes, HashAlgorithmName.SHA512, RSASignaturePadding.Pss),

            // Uses the public key as the HMAC secret, which vulnerable libraries accept.
            "HS256" => HMACSHA256.HashData(_rsa.ExportRSAPublicKey(), bytes),
            _ => _rsa.SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
        };
        return $"{text}.{Encode(signature)}";
    }

    public void Dispose()
    {
        _rsa.Dispose();
        _curve.Dispose();
    }

    /// <summary>Most providers include a certificate with each key.</summary>
    private string Certificate()
    {
        var now = DateTimeOffset.UtcNow;
        using var certificate = new CertificateRequest(
            "CN=issuer",
            _rsa,
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1
        ).CreateSelfSigned(now, now.AddDays(1));
        return Convert.ToBase64String(certificate.RawData);
    }

    private static string Encode(byte[] bytes) => Base64Url.EncodeToString(bytes);
}
