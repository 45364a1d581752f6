using System.Security.Cryptography;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Administering;

/// <summary>Manages the SCRAM credentials of users. Immutable.</summary>
public sealed class UserAdmin
{
    private const int DefaultIterations = ScramHash.MinIterations;
    private readonly AdminCalls _calls;

    internal UserAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists the users that have SCRAM credentials, sorted by name.</summary>
    public async Task<IReadOnlyList<UserInfo>> ListAsync(CancellationToken cancel = default) =>
        [
            .. (await DescribeAsync(cancel).ConfigureAwait(false)).Select(user => new UserInfo(
                user.Name,
                [.. user.Hashes.Select(hash => ToMechanism(hash.Hash))]
            )),
        ];

    /// <summary>
    /// Creates or replaces a user's credentials for SCRAM-SHA-256 and SCRAM-SHA-512. The password is salted and hashed locally, and is
    /// never sent. Existing connections stay authenticated.
    /// </summary>
    /// <exception cref="BarnabasException">The cluster rejects the request.</exception>
    public async Task SetPasswordAsync(string name, string password, CancellationToken cancel = default)
    {
        // Kafka rejects a request that changes the same user twice.
        var deadline = _calls.Begin(cancel);
        foreach (var hash in ScramHash.All)
        {
            await ChangeAsync(name, [new ScramChange(hash, password, DefaultIterations)], deadline).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes all SCRAM credentials of a user.</summary>
    /// <exception cref="BarnabasException">The user does not exist, or the cluster rejects the request.</exception>
    public async Task RemoveAsync(string name, CancellationToken cancel = default)
    {
        var deadline = _calls.Begin(cancel);
        var request = new DescribeUserScramCredentialsRequest { Users = [new() { Name = name }] };
        var reply = await _calls
            .SendAsync<DescribeUserScramCredentialsResponse>(
                RequestTarget.Any,
                request,
                name,
                response =>
                    response.ErrorCode != ErrorCode.None
                        ? (response.ErrorCode, response.ErrorMessage)
                        : (AdminCalls.GetSingle(response.Results).ErrorCode, AdminCalls.GetSingle(response.Results).ErrorMessage),
                deadline
            )
            .ConfigureAwait(false);
        foreach (var hash in GetCredentials(AdminCalls.GetSingle(reply.Results)))
        {
            await ChangeAsync(name, [new ScramChange(hash.Hash, null, 0)], deadline).ConfigureAwait(false);
        }
    }

    /// <summary>Lists the users with their mechanisms and iteration counts, sorted by name.</summary>
    internal async Task<IReadOnlyList<(string Name, IReadOnlyList<(ScramHash Hash, int Iterations)> Hashes)>> DescribeAsync(
        CancellationToken cancellationToken
    )
    {
        var reply = await _calls
            .SendAsync<DescribeUserScramCredentialsResponse>(
                RequestTarget.Any,
                new DescribeUserScramCredentialsRequest { Users = null },
                "users",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        return [.. reply.Results.Select(user => (user.User, GetCredentials(user))).OrderBy(user => user.User, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Changes a user's credentials in one request. Brokers reject a request with more than one change for the same user.
    /// </summary>
    /// <exception cref="PlatformNotSupportedException">The host has no cryptography library.</exception>
    internal Task ChangeAsync(string name, IReadOnlyList<ScramChange> changes, CancellationToken cancellationToken) =>
        ChangeAsync(name, changes, _calls.Begin(cancellationToken));

    private Task ChangeAsync(string name, IReadOnlyList<ScramChange> changes, Deadline deadline)
    {
        var request = new AlterUserScramCredentialsRequest
        {
            Deletions =
            [
                .. changes
                    .Where(change => change.Password is null)
                    .Select(change => new AlterUserScramCredentialsRequest.ScramCredentialDeletion
                    {
                        Name = name,
                        Mechanism = change.Hash.Type,
                    }),
            ],
            Upsertions = [.. changes.Where(change => change.Password is not null).Select(change => CreateUpsertion(name, change))],
        };
        return _calls.SendAsync<AlterUserScramCredentialsResponse>(
            RequestTarget.AnyWithoutHedging,
            request,
            name,
            response => (AdminCalls.GetSingle(response.Results).ErrorCode, AdminCalls.GetSingle(response.Results).ErrorMessage),
            deadline
        );
    }

    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion CreateUpsertion(string name, ScramChange change)
    {
        CryptoLibrary.Check("hashing a SCRAM password needs");
        var salt = RandomNumberGenerator.GetItems(ScramHash.SaltDigits, ScramHash.SaltBytes);
        return new()
        {
            Name = name,
            Mechanism = change.Hash.Type,
            Iterations = change.Iterations,
            Salt = salt,
            SaltedPassword = change.Hash.SaltPassword(change.Password!, salt, change.Iterations),
        };
    }

    // Mechanisms that this version does not recognize are omitted.
    private static IReadOnlyList<(ScramHash Hash, int Iterations)> GetCredentials(
        DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult user
    ) =>
        [
            .. user
                .CredentialInfos.Where(info => ScramHash.Find(info.Mechanism) is not null)
                .Select(info => (ScramHash.Find(info.Mechanism)!, info.Iterations)),
        ];

    private static SaslMechanism ToMechanism(ScramHash hash) =>
        hash == ScramHash.Sha256 ? SaslMechanism.ScramSha256 : SaslMechanism.ScramSha512;
}

/// <summary>A change to one SCRAM credential. Immutable.</summary>
/// <param name="Hash">The SCRAM mechanism.</param>
/// <param name="Password">The new password, or null to delete the credential.</param>
/// <param name="Iterations">The iteration count.</param>
internal sealed record ScramChange(ScramHash Hash, string? Password, int Iterations);
