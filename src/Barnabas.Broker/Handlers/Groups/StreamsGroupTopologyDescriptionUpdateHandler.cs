using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>
/// Rejects topology descriptions, as Kafka does without a storage plug-in. Heartbeat responses never ask a client to send one.
/// </summary>
internal sealed class StreamsGroupTopologyDescriptionUpdateHandler()
    : MessageHandler<StreamsGroupTopologyDescriptionUpdateRequest>(ApiKey.StreamsGroupTopologyDescriptionUpdate)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, StreamsGroupTopologyDescriptionUpdateRequest message) =>
        request.Complete(
            new StreamsGroupTopologyDescriptionUpdateResponse
            {
                ErrorCode = ErrorCode.UnsupportedVersion,
                ErrorMessage = "Barnabas does not store topology descriptions.",
            }
        );
}
