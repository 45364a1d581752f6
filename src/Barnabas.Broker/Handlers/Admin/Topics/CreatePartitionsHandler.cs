using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

/// <summary>Adds partitions to topics, and responds once they are writable.</summary>
public sealed class CreatePartitionsHandler(AdminContext context)
    : ControllerHandler<CreatePartitionsRequest, CreatePartitionsResponse>(context, ApiKey.CreatePartitions)
{
    /// <summary>Whether the requests come from clients. The controller listener also receives those of the brokers' mirrors.</summary>
    public bool ServesClients { get; init; }

    /// <inheritdoc/>
    protected override void Handle(Request request, CreatePartitionsRequest message)
    {
        var rejected = (
            from topic in ServesClients ? message.Topics : []
            let error = PartitionCreation.CheckClientRequest(Context.Image, topic)
            where !error.IsNone
            select new CreatePartitionsResponse.CreatePartitionsTopicResult
            {
                Name = topic.Name,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            }
        )
            .DistinctBy(result => result.Name)
            .ToDictionary(result => result.Name);
        message.Topics.RemoveAll(topic => rejected.ContainsKey(topic.Name));
        SendToController(request, message, GetCaller(request), response =>
        {
            response.Results.AddRange(rejected.Values);
            Respond(request, message, response);
        });
    }

    /// <inheritdoc/>
    protected override long GetTimeoutMs(CreatePartitionsRequest request) => request.TimeoutMs;

    /// <inheritdoc/>
    protected override CreatePartitionsResponse CreateErrorResponse(CreatePartitionsRequest request, ErrorCode error) =>
        new()
        {
            Results = request.Topics.ConvertAll(topic => new CreatePartitionsResponse.CreatePartitionsTopicResult
            {
                Name = topic.Name,
                ErrorCode = error,
            }),
        };

    /// <inheritdoc/>
    protected override void Respond(Request request, CreatePartitionsRequest message, CreatePartitionsResponse response) =>
        RespondWhenPartitionsReady(request, message, response, topics: null); // Schedule topics grow along with the requested ones.
}
