using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using DescribedGroup = ConsumerGroupDescribeResponse.DescribedGroup;

/// <summary>Returns the state, members and assignments of KIP-848 consumer groups.</summary>
internal sealed class ConsumerGroupDescribeHandler(GroupCoordinators coordinators)
    : MessageHandler<ConsumerGroupDescribeRequest>(ApiKey.ConsumerGroupDescribe)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ConsumerGroupDescribeRequest message)
    {
        if (!coordinators.IsConsumerProtocolEnabled)
        {
            request.Complete(
                new ConsumerGroupDescribeResponse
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
            (id, reply) => new DescribeConsumerGroupOperation(id, reply),
            groups =>
            {
                foreach (var group in groups.Where(group => message.IncludeAuthorizedOperations && group.ErrorCode == ErrorCode.None))
                {
                    group.AuthorizedOperations = DescribeGroupsHandler.AllOperations;
                }

                return new ConsumerGroupDescribeResponse { Groups = groups };
            }
        );
    }
}
