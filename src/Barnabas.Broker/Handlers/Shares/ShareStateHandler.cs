using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Broker.ShareState;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Shares;

/// <summary>Serves one of the five APIs through which other brokers use this broker's share coordinators.</summary>
internal sealed class ShareStateHandler<TRequest, TResponse>(ShareStateWire<TRequest, TResponse> wire, ShareCoordinators coordinators)
    : MessageHandler<TRequest>(wire.Api)
    where TRequest : IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message)
    {
        request.ExemptFromQuotas();

        // Kafka responds to an incomplete request without results.
        var topics = wire.ReadRequests(message);
        if (topics is [] || topics.Exists(topic => topic is [] or [{ Key.GroupId: "" }, ..]))
        {
            request.Complete(wire.CreateResponse([]));
            return;
        }

        var parts = topics.SelectMany(topic => topic).ToArray();
        var results = new SharePartitionResult[parts.Length];
        var client = request.IdentifyClient();
        var call = new CoordinatorCall(request, parts.Length, () => wire.CreateResponse(results));
        foreach (var (index, part) in parts.Index())
        {
            var operation = new ShareStateOperation(part, result =>
            {
                results[index] = new SharePartitionResult(part.Key.TopicId, part.Key.Partition, result);
                call.OnCompleted();
            }) { Client = client };
            coordinators.Submit(part.Key.ToString(), operation, call.OnSubmitted);
        }
    }
}
