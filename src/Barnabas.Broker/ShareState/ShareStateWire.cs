using Barnabas.Base;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Broker.ShareState;

/// <summary>A share coordinator's result for one partition of a request. Immutable.</summary>
internal readonly record struct SharePartitionResult(Uuid TopicId, int Partition, ShareStateResult Result);

/// <summary>Converts between the messages of one share state API and its per-partition requests and results. Stateless.</summary>
internal abstract class ShareStateWire
{
    public abstract ApiKey Api { get; }

    /// <summary>Returns the converter of a share state API.</summary>
    public static ShareStateWire Get(ApiKey api) =>
        api switch
        {
            ApiKey.InitializeShareGroupState => new InitializeStateWire(),
            ApiKey.ReadShareGroupState => new ReadStateWire(),
            ApiKey.WriteShareGroupState => new WriteStateWire(),
            ApiKey.DeleteShareGroupState => new DeleteStateWire(),
            _ => new ReadSummaryWire(),
        };

    /// <summary>Sends one group's requests as one message. <paramref name="done"/> receives no results if there is no response.</summary>
    public abstract void Send(
        BrokerConnections brokers,
        int brokerId,
        string groupId,
        IEnumerable<ShareStateRequest> requests,
        int timeoutMs,
        Action<IEnumerable<SharePartitionResult>> done
    );
}

/// <inheritdoc/>
internal abstract class ShareStateWire<TRequest, TResponse> : ShareStateWire
    where TRequest : IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    /// <inheritdoc/>
    public sealed override void Send(
        BrokerConnections brokers,
        int brokerId,
        string groupId,
        IEnumerable<ShareStateRequest> requests,
        int timeoutMs,
        Action<IEnumerable<SharePartitionResult>> done
    ) =>
        brokers.Send<TResponse>(brokerId, CreateRequest(groupId, requests.GroupBy(request => request.Key.TopicId)), timeoutMs, response =>
            done(response is null ? [] : ReadResults(response))
        );

    /// <summary>Returns the requests in a message, with one list for each of its topics.</summary>
    public abstract List<List<ShareStateRequest>> ReadRequests(TRequest message);

    public TResponse CreateResponse(IEnumerable<SharePartitionResult> results) => CreateResponse(results.GroupBy(result => result.TopicId));

    /// <summary>Creates the response that fails every partition of a request.</summary>
    public TResponse CreateErrorResponse(TRequest message, ShareStateResult error) =>
        CreateResponse(
            ReadRequests(message)
                .SelectMany(topic => topic, (_, request) => new SharePartitionResult(request.Key.TopicId, request.Key.Partition, error))
        );

    public abstract TRequest CreateRequest(string groupId, IEnumerable<IGrouping<Uuid, ShareStateRequest>> topics);

    protected abstract TResponse CreateResponse(IEnumerable<IGrouping<Uuid, SharePartitionResult>> topics);

    protected abstract IEnumerable<SharePartitionResult> ReadResults(TResponse response);
}
