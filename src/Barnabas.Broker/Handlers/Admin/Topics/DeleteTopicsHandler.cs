using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Topics;

public sealed class DeleteTopicsHandler(AdminContext context)
    : ControllerHandler<DeleteTopicsRequest, DeleteTopicsResponse>(context, ApiKey.DeleteTopics)
{
    /// <inheritdoc/>
    protected override long GetTimeoutMs(DeleteTopicsRequest request) => request.TimeoutMs;

    /// <inheritdoc/>
    protected override DeleteTopicsResponse CreateErrorResponse(DeleteTopicsRequest request, ErrorCode error)
    {
        var response = new DeleteTopicsResponse();
        foreach (var topic in request.Topics)
        {
            response.Responses.Add(
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.TopicId,
                    ErrorCode = error,
                }
            );
        }

        foreach (var name in request.TopicNames)
        {
            response.Responses.Add(new() { Name = name, ErrorCode = error });
        }

        return response;
    }
}
