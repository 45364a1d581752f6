using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>
/// Creates FindCoordinator requests, and reads their responses. Version 4 (Kafka 3.0) moved the key and the result into lists.
/// Stateless.
/// </summary>
internal static class FindCoordinatorMessages
{
    private const short FirstBatchedVersion = 4;

    public static FindCoordinatorRequest CreateRequest(RequestTarget.Coordinator target, short version) =>
        CreateRequest(target.Kind, [target.Key], version);

    /// <summary>Creates a request for several keys, or for the first if the version has no list.</summary>
    public static FindCoordinatorRequest CreateRequest(CoordinatorKind kind, string[] keys, short version) =>
        version >= FirstBatchedVersion
            ? new() { KeyType = (sbyte)kind, CoordinatorKeys = [.. keys] }
            : new() { KeyType = (sbyte)kind, Key = keys[0] };

    /// <summary>Returns the result for the key, or COORDINATOR_NOT_AVAILABLE if the response has neither an error nor a host.</summary>
    public static FindCoordinatorResponse.Coordinator GetCoordinator(FindCoordinatorResponse response) =>
        response.Coordinators is [var found, ..]
            ? found
            : new()
            {
                NodeId = response.NodeId,
                Host = response.Host,
                Port = response.Port,
                ErrorMessage = response.ErrorMessage,
                ErrorCode = response is { ErrorCode: ErrorCode.None, Host: "" } ? ErrorCode.CoordinatorNotAvailable : response.ErrorCode,
            };
}
