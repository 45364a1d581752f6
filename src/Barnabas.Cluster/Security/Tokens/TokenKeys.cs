using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Cluster.Security.Tokens;

/// <summary>
/// The keys of delegation tokens, which are made of a token's id and a secret that all nodes have: so the metadata need not hold them. Immutable; any
/// thread.
/// </summary>
/// <param name="secret">delegation.token.secret.key.</param>
public sealed class TokenKeys(string secret)
{
    private readonly byte[] _secret = Encoding.UTF8.GetBytes(secret);

    /// <summary>The key of a token, which Kafka calls its HMAC. Its text in Base64 is the password with which one logs in.</summary>
    public byte[] Of(string tokenId) => HMACSHA512.HashData(_secret, Encoding.UTF8.GetBytes(tokenId));
}
