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
        request.Complete(Answer(context.Image.Kept, message));

    /// <summary>Creates the response from the stored credentials. A request that lists no users describes all of them.</summary>
    internal static DescribeUserScramCredentialsResponse Answer(KeptImage kept, DescribeUserScramCredentialsRequest request)
    {
        var credentials = kept.ScramCredentials.ToLookup(credential => credential.Name, StringComparer.Ordinal);
        var named = request.Users is { Count: > 0 } users ? users.ConvertAll(user => user.Name) : null;
        return new DescribeUserScramCredentialsResponse
        {
            Results = [.. (named ?? credentials.Select(user => user.Key)).Distinct(StringComparer.Ordinal).Select(user =>
                named?.Count(name => name == user) > 1
                    ? Refused(user, ErrorCode.DuplicateResource,
                        $"Cannot describe SCRAM credentials for the same user twice in a single request: {user}")
                    : !credentials.Contains(user)
                        ? Refused(user, ErrorCode.ResourceNotFound, $"Attempt to describe a user credential that does not exist: {user}")
                        : new UserResult
                        {
                            User = user,
                            CredentialInfos = [.. credentials[user].Select(credential => new DescribeUserScramCredentialsResponse.CredentialInfo
                            {
                                Mechanism = credential.Mechanism, Iterations = credential.Iterations,
                            })],
                        })],
        };
    }

    private static UserResult Refused(string user, ErrorCode error, string message) =>
        new() { User = user, ErrorCode = error, ErrorMessage = message };
}
