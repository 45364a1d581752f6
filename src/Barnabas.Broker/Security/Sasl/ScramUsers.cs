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
/// <param name="kept">Returns the latest security metadata.</param>
/// <param name="clusterId">See <see cref="ScramDecoys"/>.</param>
/// <param name="tokens">Computes the HMACs of delegation tokens; null if they are disabled.</param>
/// <param name="slow">The loop for computations that take milliseconds.</param>
internal sealed class ScramUsers(Func<KeptImage> kept, Func<string> clusterId, TokenKeys? tokens, Loop slow)
{
    private const int PreparedMax = 10_000;

    private readonly ScramDecoys _decoys = new(clusterId, tokens);
    private readonly ConcurrentDictionary<(string Id, sbyte Hash), ScramSecret> _prepared = new();

    /// <summary>Returns a user's credential, or a decoy that never matches if the user does not exist.</summary>
    public ScramSecret Find(ScramHash hash, string name)
    {
        // The decoy is computed for every user, so that timing does not reveal which users exist.
        var image = kept();
        var (salt, iterations) = _decoys.OfUser(hash, name, image);
        return image.FindScramCredential(name, hash.Type) is not { } found ? Nobody(hash, salt, iterations, "the user does not exist")
            : new ScramSecret(new Principal(Principal.UserType, name), found.Salt, found.StoredKey, found.ServerKey, found.Iterations);
    }

    /// <summary>Returns a delegation token's credential or a decoy; null if <see cref="PrepareToken"/> must run first.</summary>
    public ScramSecret? FindToken(ScramHash hash, string id, long nowMs)
    {
        var image = kept();
        if (tokens is null || image.FindToken(id) is not { } token)
        {
            return NoToken(hash, id, tokens is null ? "delegation tokens are disabled, because delegation.token.secret.key is not set" : "the token does not exist");
        }

        return DelegationTokens.HasEnded(token, nowMs) ? NoToken(hash, id, "the token has expired")
            : _prepared.GetValueOrDefault((id, hash.Type)) is not { } secret ? null
            : secret with { Who = DelegationTokens.PrincipalOf(token.Owner), ExpiresAtMs = token.ExpirationTimestamp };
    }

    /// <summary>Computes and caches a delegation token's SCRAM credential on the background loop.</summary>
    public void PrepareToken(ScramHash hash, string id, Action done) => slow.Post(new ActionTask(() =>
    {
        // The cache avoids repeated hashing, but must not grow without bound.
        if (_prepared.Count >= PreparedMax)
        {
            _prepared.Clear();
        }

        var salt = _decoys.OfToken(hash, id);
        var salted = hash.Salted(Convert.ToBase64String(tokens!.Of(id)), salt, ScramHash.IterationsMin);
        _prepared[(id, hash.Type)] = new ScramSecret(null, salt, hash.StoredKey(hash.ClientKey(salted)), hash.ServerKey(salted), ScramHash.IterationsMin);
        done();
    }));

    private ScramSecret NoToken(ScramHash hash, string id, string flaw) => Nobody(hash, _decoys.OfToken(hash, id), ScramHash.IterationsMin, flaw);

    private static ScramSecret Nobody(ScramHash hash, byte[] salt, int iterations, string flaw) =>
        new(null, salt, new byte[hash.Bytes], new byte[hash.Bytes], iterations) { Flaw = flaw };
}
