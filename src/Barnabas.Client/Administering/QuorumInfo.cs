using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>The state of the controller quorum.</summary>
/// <param name="Leader">The node ID of the active controller, or null if there is none.</param>
/// <param name="LeaderEpoch">The current leader epoch.</param>
/// <param name="HighWatermark">The offset after the last committed metadata record.</param>
/// <param name="Voters">The controllers that vote.</param>
/// <param name="Observers">The brokers, and the controllers that do not vote.</param>
public sealed record QuorumInfo(
    int? Leader, int LeaderEpoch, long HighWatermark, IReadOnlyList<QuorumNode> Voters, IReadOnlyList<QuorumNode> Observers);

/// <summary>A replica of the metadata log.</summary>
/// <param name="Id">The node ID.</param>
/// <param name="DirectoryId">The ID of the metadata directory, or zero if it is unknown.</param>
/// <param name="LogEnd">The log end offset, or -1 if it is unknown.</param>
/// <param name="LastFetched">The time of the last fetch, or null if it is unknown.</param>
/// <param name="LastCaughtUp">The last time that the replica was caught up, or null if it is unknown.</param>
public sealed record QuorumNode(int Id, Uuid DirectoryId, long LogEnd, DateTimeOffset? LastFetched, DateTimeOffset? LastCaughtUp);

/// <summary>A listener of a controller.</summary>
/// <param name="Listener">The listener name, such as <c>CONTROLLER</c>.</param>
/// <param name="Host">The host name or IP address.</param>
/// <param name="Port">The port.</param>
public sealed record ControllerEndpoint(string Listener, string Host, int Port);
