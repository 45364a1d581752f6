using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>The state of the controller quorum.</summary>
/// <param name="Leader">The node ID of the active controller, or null if there is none.</param>
/// <param name="LeaderEpoch">The current leader epoch.</param>
/// <param name="HighWatermark">The offset after the last committed metadata record.</param>
/// <param name="Voters">The controllers that vote.</param>
/// <param name="Observers">The brokers, and the controllers that do not vote.</param>
public sealed record QuorumInfo(
    int? Leader,
    int LeaderEpoch,
    long HighWatermark,
    IReadOnlyList<QuorumNode> Voters,
    IReadOnlyList<QuorumNode> Observers
)
{
    // A running node fetches the metadata log twice a second.
    private static readonly TimeSpan MaxFetchAge = TimeSpan.FromSeconds(3);

    /// <summary>The listeners of the voters, by node ID.</summary>
    internal ILookup<int, ControllerEndpoint> Endpoints { get; init; } = Array.Empty<ControllerEndpoint>().ToLookup(_ => 0);

    /// <summary>Whether <c>controller.quorum.voters</c> fixes the voters, which then have no directory IDs.</summary>
    internal bool IsStatic => Voters.All(voter => voter.DirectoryId == Uuid.Zero);

    /// <summary>Returns the time since a node's last fetch, or null if the leader has not heard from the node.</summary>
    /// <remarks>All times are from the leader's clock, and the leader's own entry has its current time.</remarks>
    internal TimeSpan? GetFetchAge(QuorumNode node) => Voters.Concat(Observers).Max(each => each.LastFetched) - node.LastFetched;

    /// <summary>Returns whether a node is the leader, or has recently fetched from the leader.</summary>
    internal bool IsAvailable(QuorumNode node) => IsLeader(node) || GetFetchAge(node) <= MaxFetchAge;

    internal bool IsLeader(QuorumNode node) => node.Id == Leader && Voters.Contains(node);

    /// <summary>Returns the number of metadata records that a node lacks. A node whose log end is unknown lacks all.</summary>
    internal long GetLag(QuorumNode node) => (Voters.FirstOrDefault(IsLeader)?.LogEnd ?? HighWatermark) - node.LogEnd;
}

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
public sealed record ControllerEndpoint(string Listener, string Host, int Port)
{
    /// <summary>The listener as <c>NAME://HOST:PORT</c>.</summary>
    internal string Url => $"{Listener}://{(Host.Contains(':') ? $"[{Host}]" : Host)}:{Port}";
}
