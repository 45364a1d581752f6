using System.Text;
using Barnabas.Base;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>
/// Handles the heartbeats with which members of streams groups join, leave and receive tasks. Creates the topology's missing internal
/// topics with the member's permissions.
/// </summary>
internal sealed class StreamsGroupHeartbeatHandler(GroupCoordinators coordinators, StreamsTopicCreator topics)
    : MessageHandler<StreamsGroupHeartbeatRequest>(ApiKey.StreamsGroupHeartbeat)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, StreamsGroupHeartbeatRequest message)
    {
        if (!coordinators.IsStreamsProtocolEnabled)
        {
            request.Complete(
                new StreamsGroupHeartbeatResponse
                {
                    ErrorCode = ErrorCode.UnsupportedVersion,
                    ErrorMessage = GroupErrorMessages.StreamsGroupsDisabled,
                }
            );
            return;
        }

        request.Connection.LimitThrottleToSession(coordinators.MinStreamsSessionTimeoutMs);
        var caller = request.Connection.Caller.WithClientId(Encoding.UTF8.GetString(request.ClientId));
        var permissions = request.Permissions;
        var call = new CoordinatorCall(request);
        var operation = new StreamsHeartbeatOperation(message, CoordinatorCall.CreateCaller(request), result =>
        {
            if (result.Response.Status?.Find(each => each.StatusCode == (sbyte)StreamsStatusCode.MissingInternalTopics) is { } status)
            {
                var denied =
                    permissions is null || permissions.IsAllowed(AclOperationCode.Create)
                        ? []
                        : result
                            .MissingTopics.Select(topic => topic.Name)
                            .Where(name => !permissions.Authorize(AclOperationCode.Create, ResourceKind.Topic, name))
                            .ToList();

                // The next heartbeat reports a failure, and the one after it retries.
                status.StatusDetail +=
                    denied.Count > 0 ? $" The member lacks the Create permission for {StreamsStatus.Summarize(denied)}."
                    : topics.Create(result.MissingTopics, caller, retryMs: 2L * result.Response.HeartbeatIntervalMs) is [_, ..] failures
                        ? $" The broker could not create {StreamsStatus.Summarize(failures)}."
                    : "";
            }

            call.Respond(result.Response);
        }) { Client = request.IdentifyClient() };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }
}
