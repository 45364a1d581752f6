using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

/// <summary>Adds partitions to topics, and responds once they are writable.</summary>
public sealed class CreatePartitionsHandler(AdminContext context)
    : ControllerHandler<CreatePartitionsRequest, CreatePartitionsResponse>(context, ApiKey.CreatePartitions)
{
    /// <inheritdoc/>
    protected override long GetTimeoutMs(CreatePartitionsRequest request) => request.TimeoutMs;

    /// <inheritdoc/>
    protected override CreatePartitionsResponse CreateErrorResponse(CreatePartitionsRequest request, ErrorCode error) => new()
    {
        Results = request.Topics.ConvertAll(topic =>
            new CreatePartitionsResponse.CreatePartitionsTopicResult { Name = topic.Name, ErrorCode = error }),
    };

    /// <inheritdoc/>
    protected override void Respond(Request request, CreatePartitionsRequest message, CreatePartitionsResponse response) =>
        RespondWhenPartitionsReady(request, message, response, topics: null); // Schedule topics grow along with the requested ones.
}
