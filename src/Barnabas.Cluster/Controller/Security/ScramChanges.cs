using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Cluster.Controller.Security;

using UserResult = AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult;

/// <summary>
/// Decides AlterUserScramCredentials. Each user succeeds or fails independently, with all of that user's changes. Stateless.
/// </summary>
public static class ScramChanges
{
    /// <summary>Creates, updates and deletes SCRAM credentials.</summary>
    public static AlterUserScramCredentialsResponse Decide(
        ControllerMachine machine, AlterUserScramCredentialsRequest request, Decision<MetadataRecord> decision)
    {
        var problems = new Dictionary<string, Refusal>(StringComparer.Ordinal);
        foreach (var deletion in request.Deletions)
        {
            Judge(deletion.Name, deletion.Mechanism, () => machine.Image.Kept.FindScramCredential(deletion.Name, deletion.Mechanism) is null
                ? new Refusal(ErrorCode.ResourceNotFound, "Attempt to delete a user credential that does not exist") : Refusal.None);
        }

        foreach (var upsertion in request.Upsertions)
        {
            Judge(upsertion.Name, upsertion.Mechanism, () => ProblemOf(upsertion));
        }

        foreach (var deletion in request.Deletions.Where(deletion => problems[deletion.Name].IsNone))
        {
            decision.Add(new MetadataRecord(RemoveUserScramCredentialRecord.RecordType, 0, new RemoveUserScramCredentialRecord
            {
                Name = deletion.Name, Mechanism = deletion.Mechanism,
            }));
        }

        foreach (var upsertion in request.Upsertions.Where(upsertion => problems[upsertion.Name].IsNone))
        {
            decision.Add(RecordOf(ScramHash.Find(upsertion.Mechanism)!, upsertion.Name, upsertion.Salt, upsertion.SaltedPassword, upsertion.Iterations));
        }

        return new AlterUserScramCredentialsResponse
        {
            Results = [.. problems.Select(problem => new UserResult
            {
                User = problem.Key, ErrorCode = problem.Value.Error, ErrorMessage = problem.Value.Message,
            })],
        };

        void Judge(string user, sbyte mechanism, Func<Refusal> further)
        {
            // As in Kafka, a request may alter a user only once, even with two different mechanisms.
            if (problems.TryGetValue(user, out var problem))
            {
                problems[user] = problem.IsNone
                    ? new Refusal(ErrorCode.DuplicateResource, "A user credential cannot be altered twice in the same request") : problem;
                return;
            }

            problems[user] = !machine.Image.Features.MetadataVersion.HasScram
                ? new Refusal(ErrorCode.UnsupportedVersion, "The current metadata version does not support SCRAM")
                : ProblemOf(user, mechanism) is { IsNone: false } refusal ? refusal : further();
        }
    }

    /// <summary>Creates the response for a request that fails as a whole.</summary>
    public static AlterUserScramCredentialsResponse Refused(AlterUserScramCredentialsRequest request, ErrorCode error, string? message) => new()
    {
        Results = [.. request.Deletions.Select(deletion => deletion.Name).Concat(request.Upsertions.Select(upsertion => upsertion.Name))
            .Distinct(StringComparer.Ordinal).Select(user => new UserResult { User = user, ErrorCode = error, ErrorMessage = message })],
    };

    /// <summary>Creates a credential record. It holds only derived keys, from which the password cannot be recovered.</summary>
    public static MetadataRecord RecordOf(ScramHash hash, string user, byte[] salt, byte[] saltedPassword, int iterations) =>
        new(UserScramCredentialRecord.RecordType, 0, new UserScramCredentialRecord
        {
            Name = user, Mechanism = hash.Type, Salt = salt, Iterations = iterations,
            StoredKey = hash.StoredKey(hash.ClientKey(saltedPassword)), ServerKey = hash.ServerKey(saltedPassword),
        });

    private static Refusal ProblemOf(string user, sbyte mechanism) =>
        user.Length == 0 ? new Refusal(ErrorCode.UnacceptableCredential, "Username must not be empty")
        : ScramHash.Find(mechanism) is null ? new Refusal(ErrorCode.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
        : Refusal.None;

    private static Refusal ProblemOf(AlterUserScramCredentialsRequest.ScramCredentialUpsertion upsertion) =>
        upsertion.Iterations < ScramHash.IterationsMin ? new Refusal(ErrorCode.UnacceptableCredential, "Too few iterations")
        : upsertion.Iterations > ScramHash.IterationsMax ? new Refusal(ErrorCode.UnacceptableCredential, "Too many iterations")
        : CryptoLibrary.Problem("the controller cannot store SCRAM credentials: it needs") is { } problem ? new Refusal(ErrorCode.SecurityDisabled, problem)
        : Refusal.None;
}
