using System.Collections.Concurrent;
using System.Security.Cryptography;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The passwords of SCRAM's users and of delegation tokens, as the metadata has them. Any thread; immutable but for what was computed of tokens.
/// </summary>
/// <param name="kept">The newest metadata.</param>
/// <param name="tokens">Makes the keys of delegation tokens; null where there are none.</param>
/// <param name="slow">Runs what takes milliseconds.</param>
internal sealed class ScramUsers(Func<KeptImage> kept, TokenKeys? tokens, Loop slow)
{
    private const int PreparedMax = 10_000;

    private readonly byte[] _ownKey = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<(string Id, sbyte Hash), ScramSecret> _prepared = new();

    /// <summary>What is kept for a user; something that looks like it, and never fits, for one that there is not.</summary>
    public ScramSecret Find(ScramHash hash, string name)
    {
        var image = kept();
        var nobody = Nobody(hash, name, image, "there is no such user");
        return image.FindScramCredential(name, hash.Type) is not { } found ? nobody
            : new ScramSecret(new Principal(Principal.UserType, name), found.Salt, found.StoredKey, found.ServerKey, found.Iterations);
    }

    /// <summary>As <see cref="Find"/> for a token; null for one that has to be prepared first.</summary>
    public ScramSecret? FindToken(ScramHash hash, string id, long nowMs)
    {
        var image = kept();
        if (tokens is null || image.FindToken(id) is not { } token)
        {
            return Nobody(hash, id, image, tokens is null ? "there are no delegation tokens without delegation.token.secret.key" : "there is no such token");
        }

        return DelegationTokens.HasEnded(token, nowMs) ? Nobody(hash, id, image, "the token has ended")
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

        var salt = FirstUser.NewSalt();
        var salted = hash.Salted(Convert.ToBase64String(tokens!.Of(id)), salt, ScramHash.IterationsMin);
        _prepared[(id, hash.Type)] = new ScramSecret(null, salt, hash.StoredKey(hash.ClientKey(salted)), hash.ServerKey(salted), ScramHash.IterationsMin);
        done();
    }));

    /// <summary>
    /// What a stranger sees of a user that there is not: the same at each time and of each broker, and with salt and iterations as others have them.
    /// </summary>
    private ScramSecret Nobody(ScramHash hash, string name, KeptImage image, string flaw)
    {
        var model = image.ScramCredentials.FirstOrDefault();
        var key = hash.Sign(model?.ServerKey ?? _ownKey, $"{hash.Name} {name}");
        var salt = new byte[model?.Salt.Length ?? ScramHash.SaltBytes];
        var isText = model is null || !model.Salt.AsSpan().ContainsAnyExcept(ScramHash.SaltDigits);
        for (var i = 0; i < salt.Length; i++)
        {
            salt[i] = isText ? ScramHash.SaltDigits[key[i % key.Length] % ScramHash.SaltDigits.Length] : key[i % key.Length];
        }

        return new ScramSecret(null, salt, key, key, model?.Iterations ?? ScramHash.IterationsMin) { Flaw = flaw };
    }
}
