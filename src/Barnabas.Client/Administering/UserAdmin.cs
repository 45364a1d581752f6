using System.Security.Cryptography;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Administering;

/// <summary>Users who log in with a password by SCRAM. Immutable; any thread.</summary>
public sealed class UserAdmin
{
    private const int IterationsDefault = ScramHash.IterationsMin;
    private readonly AdminCalls _calls;

    internal UserAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>All users that have a password, by name.</summary>
    public async Task<IReadOnlyList<UserInfo>> ListAsync(CancellationToken cancel = default) => [.. (await DescribeAsync(cancel).ConfigureAwait(false))
        .Select(user => new UserInfo(user.Name, [.. user.Hashes.Select(hash => MechanismOf(hash.Hash))]))];

    /// <summary>
    /// Gives a user a password for every kind of SCRAM, or another one. It is hashed here: the cluster never gets it. Who is logged in stays so.
    /// </summary>
    /// <exception cref="BarnabasException">The cluster refuses.</exception>
    public async Task SetPasswordAsync(string name, string password, CancellationToken cancel = default)
    {
        // Kafka refuses two changes of a user at once.
        foreach (var hash in ScramHash.All)
        {
            await ChangeAsync(name, [new ScramChange(hash, password, IterationsDefault)], cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Takes all passwords of a user away.</summary>
    /// <exception cref="BarnabasException">There is no such user, or the cluster refuses.</exception>
    public async Task RemoveAsync(string name, CancellationToken cancel = default)
    {
        var request = new DescribeUserScramCredentialsRequest { Users = [new() { Name = name }] };
        var answer = await _calls.AskAsync<DescribeUserScramCredentialsResponse>(
            Target.Any, request, name, response => response.ErrorCode != ErrorCode.None ? (response.ErrorCode, response.ErrorMessage)
                : (AdminCalls.One(response.Results).ErrorCode, AdminCalls.One(response.Results).ErrorMessage),
            _calls.Begin(cancel)).ConfigureAwait(false);
        foreach (var hash in HashesOf(AdminCalls.One(answer.Results)))
        {
            await ChangeAsync(name, [new ScramChange(hash.Hash, null, 0)], cancel).ConfigureAwait(false);
        }
    }

    /// <summary>All users that have a password, by name, with how it is hashed.</summary>
    internal async Task<IReadOnlyList<(string Name, IReadOnlyList<(ScramHash Hash, int Iterations)> Hashes)>> DescribeAsync(CancellationToken cancel)
    {
        var answer = await _calls.AskAsync<DescribeUserScramCredentialsResponse>(
            Target.Any, new DescribeUserScramCredentialsRequest { Users = null }, "users", response => (response.ErrorCode, response.ErrorMessage),
            _calls.Begin(cancel)).ConfigureAwait(false);
        return [.. answer.Results.Select(user => (user.User, HashesOf(user))).OrderBy(user => user.User, StringComparer.Ordinal)];
    }

    /// <summary>Changes passwords of one user, all or none; clusters take one change at a time.</summary>
    /// <exception cref="PlatformNotSupportedException">There is no cryptography on this machine.</exception>
    internal Task ChangeAsync(string name, IReadOnlyList<ScramChange> changes, CancellationToken cancel)
    {
        var request = new AlterUserScramCredentialsRequest
        {
            Deletions = [.. changes.Where(change => change.Password is null)
                .Select(change => new AlterUserScramCredentialsRequest.ScramCredentialDeletion { Name = name, Mechanism = change.Hash.Type })],
            Upsertions = [.. changes.Where(change => change.Password is not null).Select(change => Hashed(name, change))],
        };
        return _calls.AskAsync<AlterUserScramCredentialsResponse>(
            Target.One, request, name, response => (AdminCalls.One(response.Results).ErrorCode, AdminCalls.One(response.Results).ErrorMessage),
            _calls.Begin(cancel));
    }

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion Hashed(string name, ScramChange change)
    {
        CryptoLibrary.Check("a password for SCRAM needs");
        var salt = RandomNumberGenerator.GetItems(ScramHash.SaltDigits, ScramHash.SaltBytes);
        return new()
        {
            Name = name, Mechanism = change.Hash.Type, Iterations = change.Iterations, Salt = salt,
            SaltedPassword = change.Hash.Salted(change.Password!, salt, change.Iterations),
        };
    }

    // One that this version does not know is left out.
    private static IReadOnlyList<(ScramHash Hash, int Iterations)> HashesOf(DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult user) =>
        [.. user.CredentialInfos.Where(info => ScramHash.Find(info.Mechanism) is not null).Select(info => (ScramHash.Find(info.Mechanism)!, info.Iterations))];

    private static SaslMechanism MechanismOf(ScramHash hash) => hash == ScramHash.Sha256 ? SaslMechanism.ScramSha256 : SaslMechanism.ScramSha512;
}

/// <summary>A change of one password of a user. Immutable.</summary>
/// <param name="Hash">For which kind of SCRAM.</param>
/// <param name="Password">Null takes it away.</param>
/// <param name="Iterations">How often it is hashed.</param>
internal sealed record ScramChange(ScramHash Hash, string? Password, int Iterations);
