using System.Collections.Concurrent;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The passwords of SCRAM's users and of delegation tokens, as the metadata has them. Any thread; immutable but for what was computed of tokens.
/// </summary>
/// <param name="kept">The newest metadata.</param>
/// <param name="clusterId">See <see cref="ScramDecoys"/>.</param>
/// <param name="tokens">Makes the keys of delegation tokens; null where there are none.</param>
/// <param name="slow">Runs what takes milliseconds.</param>
internal sealed class ScramUsers(Func<KeptImage> kept, Func<string> clusterId, TokenKeys? tokens, Loop slow)
{
    private const int PreparedMax = 10_000;

    private readonly ScramDecoys _decoys = new(clusterId, tokens);
    private readonly ConcurrentDictionary<(string Id, sbyte Hash), ScramSecret> _prepared = new();

    /// <summary>What is kept for a user; something that looks like it, and never fits, for one that there is not.</summary>
    public ScramSecret Find(ScramHash hash, string name)
    {
        // Made for everybody, so that the time does not tell either.
        var image = kept();
        var (salt, iterations) = _decoys.OfUser(hash, name, image);
        return image.FindScramCredential(name, hash.Type) is not { } found ? Nobody(hash, salt, iterations, "there is no such user")
            : new ScramSecret(new Principal(Principal.UserType, name), found.Salt, found.StoredKey, found.ServerKey, found.Iterations);
    }

    /// <summary>As <see cref="Find"/> for a token; null for one that has to be prepared first.</summary>
    public ScramSecret? FindToken(ScramHash hash, string id, long nowMs)
    {
        var image = kept();
        if (tokens is null || image.FindToken(id) is not { } token)
        {
            return NoToken(hash, id, tokens is null ? "there are no delegation tokens without delegation.token.secret.key" : "there is no such token");
        }

        return DelegationTokens.HasEnded(token, nowMs) ? NoToken(hash, id, "the token has ended")
            : _prepared.GetValueOrDefault((id, hash.Type)) is not { } secret ? null
            : secret with { Who = DelegationTokens.PrincipalOf(token.Owner), ExpiresAtMs = token.ExpirationTimestamp };
    }

    /// <summary>Computes what a token's key is for SCRAM, beside everything else.</summary>
    public void PrepareToken(ScramHash hash, string id, Action done) => slow.Post(new ActionTask(() =>
    {
        // One that is asked for again and again costs once; all that were ever asked for must not fill the memory.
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
