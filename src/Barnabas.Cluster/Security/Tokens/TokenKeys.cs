using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Cluster.Security.Tokens;

/// <summary>
/// Derives delegation token HMACs from the token ID and a secret that all nodes share, so the metadata does not store them. Immutable and
/// thread-safe.
/// </summary>
/// <param name="secret">delegation.token.secret.key.</param>
public sealed class TokenKeys(string secret)
{
    private readonly byte[] _secret = Encoding.UTF8.GetBytes(secret);

    /// <summary>Returns the token's HMAC. Its Base64 encoding is the token's SCRAM password.</summary>
    public byte[] ComputeHmac(string tokenId) => HMACSHA512.HashData(_secret, Encoding.UTF8.GetBytes(tokenId));
}
