using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages the KRaft controller quorum. Immutable.</summary>
public sealed class QuorumAdmin
{
    private readonly AdminCalls _calls;

    internal QuorumAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns the quorum's leader, its voters and observers, and their replication progress.</summary>
    /// <exception cref="BarnabasException">The cluster does not use KRaft.</exception>
    public async Task<QuorumInfo> DescribeAsync(CancellationToken cancel = default)
    {
        var quorum = QuorumRequests.Partition(await QuorumRequests.DescribeAsync(_calls, _calls.Begin(cancel)).ConfigureAwait(false));
        return new QuorumInfo(
            quorum.LeaderId < 0 ? null : quorum.LeaderId, quorum.LeaderEpoch, quorum.HighWatermark,
            [.. quorum.CurrentVoters.Select(ToNode)], [.. quorum.Observers.Select(ToNode)]);
    }

    /// <summary>Promotes a controller that is already an observer to a voter. Requires Kafka 3.9 or later.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="directoryId">The ID of its metadata directory, as <see cref="DescribeAsync"/> lists it among the observers.</param>
    /// <param name="endpoints">The addresses at which other controllers reach it.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The quorum rejects the change.</exception>
    public async Task AddVoterAsync(int id, Uuid directoryId, IReadOnlyCollection<ControllerEndpoint> endpoints, CancellationToken cancel = default)
    {
        var request = new AddRaftVoterRequest
        {
            TimeoutMs = _calls.BrokerLimitMs, VoterId = id, VoterDirectoryId = directoryId,
            Listeners = [.. endpoints.Select(at => new AddRaftVoterRequest.Listener { Name = at.Listener, Host = at.Host, Port = (ushort)at.Port })],
        };
        var answer = await _calls.AskAsync<AddRaftVoterResponse>(
            Target.One, request, $"controller {id}", response => (response.ErrorCode, response.ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Removes a voter from the quorum. Requires Kafka 3.9 or later.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="directoryId">The ID of its metadata directory, as <see cref="DescribeAsync"/> lists it among the voters.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The quorum rejects the change.</exception>
    public async Task RemoveVoterAsync(int id, Uuid directoryId, CancellationToken cancel = default)
    {
        var request = new RemoveRaftVoterRequest { VoterId = id, VoterDirectoryId = directoryId };
        var answer = await _calls.AskAsync<RemoveRaftVoterResponse>(
            Target.One, request, $"controller {id}", response => (response.ErrorCode, response.ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Unregisters a decommissioned controller that is no longer a voter. Requires Kafka 4.4 or later.</summary>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task UnregisterControllerAsync(int id, CancellationToken cancel = default)
    {
        var answer = await _calls.AskAsync<UnregisterControllerResponse>(
            Target.One, new UnregisterControllerRequest { ControllerId = id }, $"controller {id}",
            response => (response.ErrorCode, response.ErrorMessage), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    private static QuorumNode ToNode(DescribeQuorumResponse.ReplicaState node) => new(
        node.ReplicaId, node.ReplicaDirectoryId, node.LogEndOffset, Times.FromMs(node.LastFetchTimestamp), Times.FromMs(node.LastCaughtUpTimestamp));
}
