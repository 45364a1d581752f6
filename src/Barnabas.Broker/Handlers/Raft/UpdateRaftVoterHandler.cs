using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Raft;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Raft;

/// <summary>Updates the endpoints of a voter.</summary>
internal sealed class UpdateRaftVoterHandler(AdminContext context)
    : ControllerHandler<UpdateRaftVoterRequest, UpdateRaftVoterResponse>(context, ApiKey.UpdateRaftVoter)
{
    /// <inheritdoc/>
    protected override UpdateRaftVoterResponse CreateErrorResponse(UpdateRaftVoterRequest request, ErrorCode error) =>
        VoterRequests.CreateUpdateResponse(
            error == ErrorCode.NotController ? ErrorCode.NotLeaderOrFollower : error,
            Context.Quorum.Status,
            Context.Quorum.Listener
        );
}
