using System.Collections.Concurrent;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// Looks up the SCRAM credentials of users and delegation tokens in the metadata. Any thread may call it; immutable except for the cache of
/// token credentials.
/// </summary>
/// <param name="getImage">Returns the latest security metadata.</param>
/// <param name="clusterId">See <see cref="ScramDecoys"/>.</param>
/// <param name="tokens">Computes the HMACs of delegation tokens; null if they are disabled.</param>
/// <param name="backgroundLoop">The loop for computations that take milliseconds.</param>
internal sealed class ScramUsers(Func<SecurityImage> getImage, Func<string> clusterId, TokenKeys? tokens, Loop backgroundLoop)
{
    private const int MaxPrepared = 10_000;

    private readonly ScramDecoys _decoys = new(clusterId, tokens);
    private readonly ConcurrentDictionary<(string Id, sbyte Hash), ScramSecret> _prepared = new();

    /// <summary>Returns a user's credential, or a decoy that never matches if the user does not exist.</summary>
    public ScramSecret Find(ScramHash hash, string name)
    {
        // The decoy is computed for every user, so that timing does not reveal which users exist.
        var image = getImage();
        var (salt, iterations) = _decoys.ForUser(hash, name, image);
        return image.FindScramCredential(name, hash.Type) is not { } found
            ? CreateDecoy(hash, salt, iterations, "the user does not exist")
            : new ScramSecret(new Principal(Principal.UserType, name), found.Salt, found.StoredKey, found.ServerKey, found.Iterations);
    }

    /// <summary>Returns a delegation token's credential or a decoy; null if <see cref="PrepareToken"/> must run first.</summary>
    public ScramSecret? FindToken(ScramHash hash, string id, long nowMs)
    {
        var image = getImage();
        if (tokens is null || image.FindToken(id) is not { } token)
        {
            return CreateTokenDecoy(
                hash,
                id,
                tokens is null
                    ? "delegation tokens are disabled, because delegation.token.secret.key is not set"
                    : "the token does not exist"
            );
        }

        return DelegationTokens.IsExpired(token, nowMs) ? CreateTokenDecoy(hash, id, "the token has expired")
            : _prepared.GetValueOrDefault((id, hash.Type)) is not { } secret ? null
            : secret with { Principal = DelegationTokens.ParsePrincipal(token.Owner), ExpiresAtMs = token.ExpirationTimestamp };
    }

    /// <summary>Computes and caches a delegation token's SCRAM credential on the background loop.</summary>
    public void PrepareToken(ScramHash hash, string id, Action done) =>
        backgroundLoop.Post(
            new ActionTask(() =>
            {
                // The cache avoids repeated hashing, but must not grow without bound.
                if (_prepared.Count >= MaxPrepared)
                {
                    _prepared.Clear();
                }

                var salt = _decoys.ForToken(hash, id);
                var salted = hash.SaltPassword(Convert.ToBase64String(tokens!.ComputeHmac(id)), salt, ScramHash.MinIterations);
                _prepared[(id, hash.Type)] = new ScramSecret(
                    null,
                    salt,
                    hash.StoredKey(hash.ClientKey(salted)),
                    hash.ServerKey(salted),
                    ScramHash.MinIterations
                );
                done();
            })
        );

    private ScramSecret CreateTokenDecoy(ScramHash hash, string id, string error) =>
        CreateDecoy(hash, _decoys.ForToken(hash, id), ScramHash.MinIterations, error);

    private static ScramSecret CreateDecoy(ScramHash hash, byte[] salt, int iterations, string error) =>
        new(null, salt, new byte[hash.Bytes], new byte[hash.Bytes], iterations) { Error = error };
}
