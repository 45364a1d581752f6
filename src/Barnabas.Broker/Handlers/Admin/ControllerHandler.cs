using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin;

/// <summary>
/// A handler whose request the active controller decides: it hands on the message and answers when the decision is committed.
/// </summary>
public abstract class ControllerHandler<TRequest, TResponse>(AdminContext context, ApiKey key) : MessageHandler<TRequest>(key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>What all handlers of administration stand on.</summary>
    protected AdminContext Context => context;

    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message) =>
        Ask(request, message, CallerOf(request), response => Answer(request, message, response));

    /// <summary>Who asks. On the connection's loop.</summary>
    private protected static Caller CallerOf(Request request) => request.Connection.Caller.With(Encoding.UTF8.GetString(request.ClientId));

    /// <summary>Asks the controller; where there is no answer, that is what the client is told. Any thread.</summary>
    private protected void Ask(Request request, TRequest message, Caller caller, Action<TResponse> answered) => context.Controller.Ask<TResponse>(
        message,
        request.ApiVersion,
        TimeoutMs(message),
        (error, response) =>
        {
            if (response is null)
            {
                request.Complete(Failed(message, error));
                return;
            }

            answered(response);
        },
        caller);

    /// <summary>How long the client waits for the commit, milliseconds; for ever where the API does not say.</summary>
    protected virtual long TimeoutMs(TRequest request) => long.MaxValue;

    /// <summary>The answer when nothing was decided, or its commit is not known.</summary>
    protected abstract TResponse Failed(TRequest request, ErrorCode error);

    /// <summary>Sends the committed answer; on the metadata loop.</summary>
    protected virtual void Answer(Request request, TRequest message, TResponse response) => request.Complete(response);

    /// <summary>
    /// Sends the committed answer when the partitions that it tells of can be written to, or when half of the client's time is over: a client that gives up asks
    /// again, and is told that its own topic exists already. On the metadata loop.
    /// </summary>
    private protected void AnswerWithPartitions(Request request, TRequest message, TResponse response)
    {
        var passedMs = (context.Quorum.Loop.NowUs - request.ReceivedUs) / 1000;
        context.AwaitPartitions(Math.Max(0, (TimeoutMs(message) / 2) - passedMs), () => request.Complete(response));
    }
}
