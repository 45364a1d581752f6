using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Adds a voter to the controller quorum.</summary>
internal sealed class AddRaftVoterHandler(AdminContext context)
    : ControllerHandler<AddRaftVoterRequest, AddRaftVoterResponse>(context, ApiKey.AddRaftVoter)
{
    /// <inheritdoc/>
    protected override AddRaftVoterResponse CreateErrorResponse(AddRaftVoterRequest request, ErrorCode error) =>
        new() { ErrorCode = error == ErrorCode.NotController ? ErrorCode.NotLeaderOrFollower : error, ErrorMessage = "" };
}
