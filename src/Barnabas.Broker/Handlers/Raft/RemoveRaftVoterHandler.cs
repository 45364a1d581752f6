using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Removes a voter from the controller quorum.</summary>
internal sealed class RemoveRaftVoterHandler(AdminContext context)
    : ControllerHandler<RemoveRaftVoterRequest, RemoveRaftVoterResponse>(context, ApiKey.RemoveRaftVoter)
{
    /// <inheritdoc/>
    protected override RemoveRaftVoterResponse CreateErrorResponse(RemoveRaftVoterRequest request, ErrorCode error) =>
        new() { ErrorCode = error == ErrorCode.NotController ? ErrorCode.NotLeaderOrFollower : error, ErrorMessage = "" };
}
