using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using DescribedGroup = StreamsGroupDescribeResponse.DescribedGroup;

/// <summary>Returns the state, topology, members and tasks of streams groups.</summary>
internal sealed class StreamsGroupDescribeHandler(GroupCoordinators coordinators)
    : MessageHandler<StreamsGroupDescribeRequest>(ApiKey.StreamsGroupDescribe)
{
    private const sbyte DescriptionNotRequested = 0,
        DescriptionNotStored = 1;

    /// <inheritdoc/>
    protected override void Handle(Request request, StreamsGroupDescribeRequest message)
    {
        if (!coordinators.IsStreamsProtocolEnabled)
        {
            request.Complete(
                new StreamsGroupDescribeResponse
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
            (id, reply) => new DescribeStreamsGroupOperation(id, reply),
            groups =>
            {
                foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
                {
                    group.AuthorizedOperations = message.IncludeAuthorizedOperations ? DescribeGroupsHandler.AllOperations : int.MinValue;
                    group.TopologyDescriptionStatus = message.IncludeTopologyDescription ? DescriptionNotStored : DescriptionNotRequested;
                }

                return new StreamsGroupDescribeResponse { Groups = groups };
            }
        );
    }
}
