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
    public async Task<QuorumInfo> DescribeAsync(CancellationToken cancel = default) =>
        ToInfo(await QuorumRequests.DescribeAsync(_calls, _calls.Begin(cancel)).ConfigureAwait(false));

    /// <summary>Promotes a controller that is already an observer to a voter. Requires Kafka 3.9 or later.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="directoryId">The ID of its metadata directory, as <see cref="DescribeAsync"/> lists it among the observers.</param>
    /// <param name="endpoints">The addresses at which other controllers reach it.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The quorum rejects the change.</exception>
    public async Task AddVoterAsync(
        int id,
        Uuid directoryId,
        IReadOnlyCollection<ControllerEndpoint> endpoints,
        CancellationToken cancel = default
    )
    {
        var request = new AddRaftVoterRequest
        {
            ClusterId = null,
            TimeoutMs = _calls.BrokerTimeoutMs,
            VoterId = id,
            VoterDirectoryId = directoryId,
            Listeners =
            [
                .. endpoints.Select(endpoint => new AddRaftVoterRequest.Listener
                {
                    Name = endpoint.Listener,
                    Host = endpoint.Host,
                    Port = (ushort)endpoint.Port,
                }),
            ],
        };
        var reply = await _calls
            .SendAsync<AddRaftVoterResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                $"controller {id}",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>Removes a voter from the quorum. Requires Kafka 3.9 or later.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="directoryId">The ID of its metadata directory, as <see cref="DescribeAsync"/> lists it among the voters.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The quorum rejects the change.</exception>
    public async Task RemoveVoterAsync(int id, Uuid directoryId, CancellationToken cancel = default)
    {
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = id,
            VoterDirectoryId = directoryId,
        };
        var reply = await _calls
            .SendAsync<RemoveRaftVoterResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                $"controller {id}",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>Unregisters a decommissioned controller that is no longer a voter. Requires Kafka 4.4 or later.</summary>
    /// <exception cref="AdminException">The cluster rejects the request.</exception>
    public async Task UnregisterControllerAsync(int id, CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<UnregisterControllerResponse>(
                RequestTarget.AnyWithoutHedging,
                new UnregisterControllerRequest { ControllerId = id },
                $"controller {id}",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>Describes the quorum, or returns null if no active controller responds in time.</summary>
    /// <exception cref="BarnabasException">The cluster denies the request, or does not use KRaft.</exception>
    internal async Task<QuorumInfo?> FindAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var deadline = new Deadline((long)timeout.TotalMilliseconds, cancellationToken);
            return ToInfo(await QuorumRequests.DescribeAsync(_calls, deadline).ConfigureAwait(false));
        }
        catch (BarnabasException error) when (error.IsRetriable)
        {
            return null;
        }
    }

    internal static QuorumInfo ToInfo(DescribeQuorumResponse response)
    {
        var quorum = QuorumRequests.GetPartition(response);
        return new QuorumInfo(
            quorum.LeaderId < 0 ? null : quorum.LeaderId,
            quorum.LeaderEpoch,
            quorum.HighWatermark,
            [.. quorum.CurrentVoters.Select(ToNode)],
            [.. quorum.Observers.Select(ToNode)]
        )
        {
            Endpoints = (response.Nodes ?? [])
                .SelectMany(node => node.Listeners, (node, listener) => (node.NodeId, listener))
                .ToLookup(each => each.NodeId, each => new ControllerEndpoint(each.listener.Name, each.listener.Host, each.listener.Port)),
        };
    }

    private static QuorumNode ToNode(DescribeQuorumResponse.ReplicaState node) =>
        new(
            node.ReplicaId,
            node.ReplicaDirectoryId,
            node.LogEndOffset,
            ResponseTimestamps.FromMs(node.LastFetchTimestamp),
            ResponseTimestamps.FromMs(node.LastCaughtUpTimestamp)
        );
}
