using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Security;

using UserResult = DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult;

/// <summary>Lists the users that have SCRAM credentials, without revealing the credentials.</summary>
public sealed class DescribeUserScramCredentialsHandler(AdminContext context)
    : MessageHandler<DescribeUserScramCredentialsRequest>(ApiKey.DescribeUserScramCredentials)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeUserScramCredentialsRequest message) =>
        request.Complete(CreateResponse(context.Image.Security, message));

    /// <summary>Creates the response from the stored credentials. A request that lists no users describes all of them.</summary>
    internal static DescribeUserScramCredentialsResponse CreateResponse(SecurityImage image, DescribeUserScramCredentialsRequest request)
    {
        var credentials = image.ScramCredentials.ToLookup(credential => credential.Name, StringComparer.Ordinal);
        var requested = request.Users is { Count: > 0 } users ? users.ConvertAll(user => user.Name) : null;
        return new DescribeUserScramCredentialsResponse
        {
            Results =
            [
                .. (requested ?? credentials.Select(user => user.Key))
                    .Distinct(StringComparer.Ordinal)
                    .Select(user =>
                        requested?.Count(name => name == user) > 1
                            ? CreateErrorResult(
                                user,
                                ErrorCode.DuplicateResource,
                                $"The request repeats user '{user}'. List each user once."
                            )
                        : !credentials.Contains(user)
                            ? CreateErrorResult(
                                user,
                                ErrorCode.ResourceNotFound,
                                $"User '{user}' has no SCRAM credential. Check the name, or create one."
                            )
                        : new UserResult
                        {
                            User = user,
                            CredentialInfos =
                            [
                                .. credentials[user]
                                    .Select(credential => new DescribeUserScramCredentialsResponse.CredentialInfo
                                    {
                                        Mechanism = credential.Mechanism,
                                        Iterations = credential.Iterations,
                                    }),
                            ],
                        }
                    ),
            ],
        };
    }

    private static UserResult CreateErrorResult(string user, ErrorCode error, string message) =>
        new()
        {
            User = user,
            ErrorCode = error,
            ErrorMessage = message,
        };
}
