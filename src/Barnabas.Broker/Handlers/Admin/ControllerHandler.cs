using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin;

/// <summary>A handler that forwards its request to the active controller, and responds when the result is committed.</summary>
public abstract class ControllerHandler<TRequest, TResponse>(AdminContext context, ApiKey key) : MessageHandler<TRequest>(key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    protected AdminContext Context => context;

    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message) =>
        SendToController(request, message, GetCaller(request), response => Respond(request, message, response));

    /// <summary>Returns the identity of the client. Must run on the connection's loop.</summary>
    private protected static Caller GetCaller(Request request) =>
        request.Connection.Caller.WithClientId(Encoding.UTF8.GetString(request.ClientId));

    /// <summary>
    /// Sends a request to the controller. If the controller does not respond, completes the client's request with an error response instead
    /// of calling <paramref name="onResponse"/>. Safe for any thread.
    /// </summary>
    private protected void SendToController(Request request, TRequest message, Caller caller, Action<TResponse> onResponse) =>
        context.Controller.Send<TResponse>(
            message,
            request.ApiVersion,
            GetTimeoutMs(message),
            (error, response) =>
            {
                if (response is null)
                {
                    request.Complete(CreateErrorResponse(message, error));
                    return;
                }

                onResponse(response);
            },
            caller
        );

    /// <summary>
    /// Reports an error on the metadata loop unless the controller has the topic policies. It asks as the caller, or else as this node.
    /// </summary>
    private protected void ProbeController(TRequest message, string topic, Caller? caller, Action<ApiError> onResult) =>
        context.Controller.Send<IncrementalAlterConfigsResponse>(
            UnenforcedPolicies.CreateProtection(topic, validateOnly: true),
            IncrementalAlterConfigsRequest.HighestVersion,
            GetTimeoutMs(message),
            (failure, response) => onResult(UnenforcedPolicies.Interpret(failure, response, isDeletion: message is DeleteTopicsRequest)),
            caller
        );

    /// <summary>Returns how long the client waits for the commit, in milliseconds. Unlimited if the API has no timeout field.</summary>
    protected virtual long GetTimeoutMs(TRequest request) => long.MaxValue;

    /// <summary>Creates the response for a request that was not processed, or whose outcome is unknown.</summary>
    protected abstract TResponse CreateErrorResponse(TRequest request, ErrorCode error);

    /// <summary>Sends the committed response. Runs on the metadata loop.</summary>
    protected virtual void Respond(Request request, TRequest message, TResponse response) => request.Complete(response);

    /// <summary>
    /// Sends the committed response once the new partitions are writable, or when half of the client's timeout has elapsed. A client that
    /// times out would retry and receive TOPIC_ALREADY_EXISTS for its own topic. Runs on the metadata loop.
    /// </summary>
    private protected void RespondWhenPartitionsReady(Request request, TRequest message, TResponse response, HashSet<string>? topics)
    {
        var elapsedMs = (context.Quorum.Loop.NowUs - request.ReceivedUs) / 1000;
        context.WhenPartitionsReady(topics, Math.Max(0, (GetTimeoutMs(message) / 2) - elapsedMs), () => request.Complete(response));
    }
}
