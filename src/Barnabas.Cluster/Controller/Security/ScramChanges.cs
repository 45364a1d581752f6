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
        ControllerStateMachine stateMachine,
        AlterUserScramCredentialsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var errors = new Dictionary<string, ApiError>(StringComparer.Ordinal);
        foreach (var deletion in request.Deletions)
        {
            ValidateUser(deletion.Name, deletion.Mechanism, () =>
                stateMachine.Image.Security.FindScramCredential(deletion.Name, deletion.Mechanism) is null
                    ? new ApiError(ErrorCode.ResourceNotFound, $"User '{deletion.Name}' has no such credential. Check the mechanism.")
                    : ApiError.None
            );
        }

        foreach (var upsertion in request.Upsertions)
        {
            ValidateUser(upsertion.Name, upsertion.Mechanism, () => Validate(upsertion));
        }

        foreach (var deletion in request.Deletions.Where(deletion => errors[deletion.Name].IsNone))
        {
            decision.Add(
                new MetadataRecord(
                    RemoveUserScramCredentialRecord.RecordType,
                    0,
                    new RemoveUserScramCredentialRecord { Name = deletion.Name, Mechanism = deletion.Mechanism }
                )
            );
        }

        foreach (var upsertion in request.Upsertions.Where(upsertion => errors[upsertion.Name].IsNone))
        {
            decision.Add(
                CreateRecord(
                    ScramHash.Find(upsertion.Mechanism)!,
                    upsertion.Name,
                    upsertion.Salt,
                    upsertion.SaltedPassword,
                    upsertion.Iterations
                )
            );
        }

        return new AlterUserScramCredentialsResponse
        {
            Results =
            [
                .. errors.Select(problem => new UserResult
                {
                    User = problem.Key,
                    ErrorCode = problem.Value.Error,
                    ErrorMessage = problem.Value.Message,
                }),
            ],
        };

        void ValidateUser(string user, sbyte mechanism, Func<ApiError> validateChange)
        {
            // As in Kafka, a request may alter a user only once, even with two different mechanisms.
            if (errors.TryGetValue(user, out var problem))
            {
                errors[user] = problem.IsNone
                    ? new ApiError(ErrorCode.DuplicateResource, $"The request repeats user '{user}'. Send each change separately.")
                    : problem;
                return;
            }

            errors[user] =
                !stateMachine.Image.Features.MetadataVersion.HasScram
                    ? new ApiError(
                        ErrorCode.UnsupportedVersion,
                        $"metadata.version {stateMachine.Image.Features.MetadataVersion.Level} cannot store SCRAM credentials. "
                            + "Upgrade it to 3.5-IV2 or later."
                    )
                : Validate(user, mechanism) is { IsNone: false } error ? error
                : validateChange();
        }
    }

    /// <summary>Creates the response for a request that fails as a whole.</summary>
    public static AlterUserScramCredentialsResponse CreateErrorResponse(
        AlterUserScramCredentialsRequest request,
        ErrorCode error,
        string? message
    ) =>
        new()
        {
            Results =
            [
                .. request
                    .Deletions.Select(deletion => deletion.Name)
                    .Concat(request.Upsertions.Select(upsertion => upsertion.Name))
                    .Distinct(StringComparer.Ordinal)
                    .Select(user => new UserResult
                    {
                        User = user,
                        ErrorCode = error,
                        ErrorMessage = message,
                    }),
            ],
        };

    /// <summary>Creates a credential record. It holds only derived keys, from which the password cannot be recovered.</summary>
    public static MetadataRecord CreateRecord(ScramHash hash, string user, byte[] salt, byte[] saltedPassword, int iterations) =>
        new(
            UserScramCredentialRecord.RecordType,
            0,
            new UserScramCredentialRecord
            {
                Name = user,
                Mechanism = hash.Type,
                Salt = salt,
                Iterations = iterations,
                StoredKey = hash.StoredKey(hash.ClientKey(saltedPassword)),
                ServerKey = hash.ServerKey(saltedPassword),
            }
        );

    private static ApiError Validate(string user, sbyte mechanism) =>
        user.Length == 0 ? new ApiError(ErrorCode.UnacceptableCredential, "The credential has no user. Name one.")
        : ScramHash.Find(mechanism) is null
            ? new ApiError(
                ErrorCode.UnsupportedSaslMechanism,
                $"No mechanism has the type {mechanism}. Use 1 for SCRAM-SHA-256, or 2 for SCRAM-SHA-512."
            )
        : ApiError.None;

    private static ApiError Validate(AlterUserScramCredentialsRequest.ScramCredentialUpsertion upsertion)
    {
        if (upsertion.Iterations is < ScramHash.MinIterations or > ScramHash.MaxIterations)
        {
            return new ApiError(
                ErrorCode.UnacceptableCredential,
                $"The credential has {upsertion.Iterations} iterations. Use {ScramHash.MinIterations} to {ScramHash.MaxIterations}."
            );
        }

        return CryptoLibrary.GetError("the controller cannot store SCRAM credentials: it needs") is { } problem
            ? new ApiError(ErrorCode.SecurityDisabled, problem)
            : ApiError.None;
    }
}
