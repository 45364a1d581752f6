using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using DescribedGroup = ShareGroupDescribeResponse.DescribedGroup;

/// <summary>Returns the state, members and assignments of share groups.</summary>
internal sealed class ShareGroupDescribeHandler(GroupCoordinators coordinators)
    : MessageHandler<ShareGroupDescribeRequest>(ApiKey.ShareGroupDescribe)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ShareGroupDescribeRequest message)
    {
        if (!coordinators.IsShareProtocolEnabled)
        {
            request.Complete(
                new ShareGroupDescribeResponse
                {
                    Groups = message.GroupIds.ConvertAll(id => new DescribedGroup
                    {
                        GroupId = id,
                        ErrorCode = ErrorCode.UnsupportedVersion,
                    }),
                }
            );
            return;
        }

        CoordinatorCall.SubmitEach<DescribedGroup>(
            request,
            coordinators,
            message.GroupIds,
            (id, reply) => new DescribeShareGroupOperation(id, reply),
            groups =>
            {
                foreach (var group in groups.Where(group => message.IncludeAuthorizedOperations && group.ErrorCode == ErrorCode.None))
                {
                    group.AuthorizedOperations = DescribeGroupsHandler.AllOperations;
                }

                return new ShareGroupDescribeResponse { Groups = groups };
            }
        );
    }
}
