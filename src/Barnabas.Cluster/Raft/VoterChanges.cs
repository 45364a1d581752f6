using Barnabas.Base;
using Barnabas.Cluster.Raft.Elections;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// Validates and applies voter set changes on the leader. Changes are made one at a time, and only after the leader has committed in its
/// epoch, so any two concurrent majorities overlap. A change takes effect when it is appended. Owned by the leader role.
/// </summary>
public sealed class VoterChanges
{
    private readonly RaftNode _node;
    private readonly LeaderRole _leader;

    internal VoterChanges(RaftNode node, LeaderRole leader)
    {
        _node = node;
        _leader = leader;
    }

    /// <summary>Validates adding a node, as far as possible without contacting it.</summary>
    public ApiError ValidateAdd(ReplicaKey key) =>
        ValidateCanChange() is { IsNone: false } error ? error
        : _node.Voters.Voters.Any(voter => voter.Key.Id == key.Id)
            ? new ApiError(
                ErrorCode.DuplicateVoter,
                $"Node {key.Id} is already a voter; to change its directory, remove the existing voter first"
            )
        : ApiError.None;

    /// <summary>Adds a voter that has recently caught up.</summary>
    public ApiError Add(Voter voter, long nowMs)
    {
        if (ValidateAdd(voter.Key) is { IsNone: false } error)
        {
            return error;
        }

        if (ValidateVersions(voter) is { IsNone: false } levels)
        {
            return levels;
        }

        // A voter that has not caught up would block all commits whenever the majority depends on it.
        if (_node.Followers!.Find(voter.Key) is not { } log || nowMs - log.CaughtUpMs > _node.Settings.Timeouts.CheckQuorumMs)
        {
            return new ApiError(
                ErrorCode.RequestTimedOut,
                $"Node {voter.Key.Id} with directory {voter.Key.DirectoryId} is not fetching from the quorum, "
                    + "or has not caught up; start it first"
            );
        }

        Write(_node.Voters.Add(voter), nowMs);
        return ApiError.None;
    }

    /// <summary>Removes a voter, unless it is the last. A leader that removes itself leads until the removal is committed.</summary>
    public ApiError Remove(ReplicaKey key, long nowMs)
    {
        if (ValidateCanChange() is { IsNone: false } error)
        {
            return error;
        }

        if (_node.Voters.Find(key) is not { } voter)
        {
            return NotFound(key);
        }

        if (_node.Voters.Voters.Length == 1)
        {
            return new ApiError(ErrorCode.VoterNotFound, $"Node {key.Id} is the only voter, and cannot be removed");
        }

        Write(_node.Voters.Without(voter), nowMs);
        return ApiError.None;
    }

    /// <summary>Updates a voter's endpoints and supported versions.</summary>
    public ApiError Update(Voter voter, long nowMs)
    {
        if ((ValidateVersions(voter) is { IsNone: false } levels ? levels : ValidateCanChange()) is { IsNone: false } error)
        {
            return error;
        }

        if (_node.Voters.Find(voter.Key) is null)
        {
            return NotFound(voter.Key);
        }

        Write(_node.Voters.With(voter), nowMs);
        return ApiError.None;
    }

    /// <summary>Validates the upgrade to kraft.version 1.</summary>
    public ApiError ValidateKRaftUpgrade() =>
        ResolveVoters() is not null
            ? ApiError.None
            : new ApiError(
                ErrorCode.InvalidUpdateVersion,
                "Every voter must be fetching from the leader, so that its directory ID is known."
            );

    /// <summary>Upgrades to kraft.version 1 by writing the configured voters to the log, where they can change.</summary>
    public ApiError UpgradeKRaftVersion(long nowMs)
    {
        if (ResolveVoters() is not { } voters)
        {
            return ValidateKRaftUpgrade();
        }

        _leader.ChangeVoters(voters, nowMs, kraftVersion: 1);
        return ApiError.None;
    }

    internal void Write(VoterSet voters, long nowMs) => _leader.ChangeVoters(voters, nowMs);

    // The configuration has no directory IDs, so they are taken from the voters' fetches. Returns null if any is unknown.
    private VoterSet? ResolveVoters()
    {
        var self = _node.Settings.Self;
        var voters = _node
            .Voters.Voters.Select(voter =>
                voter.Key.Id == self.Key.Id ? self : voter with { Key = _node.Followers!.Find(voter.Key)?.Key ?? default }
            )
            .ToList();
        return _leader.HasCommitted && voters.TrueForAll(voter => voter.Key.DirectoryId != Uuid.Zero) ? new VoterSet([.. voters]) : null;
    }

    private static ApiError NotFound(ReplicaKey key) =>
        new(ErrorCode.VoterNotFound, $"Node {key.Id} with directory {key.DirectoryId} is not a voter");

    private ApiError ValidateVersions(Voter voter) =>
        voter.KRaftLowest <= _node.KRaftVersion && _node.KRaftVersion <= voter.KRaftHighest
            ? ApiError.None
            : new ApiError(ErrorCode.InvalidRequest, $"Node {voter.Key.Id} does not support kraft.version {_node.KRaftVersion}");

    private ApiError ValidateCanChange()
    {
        if (!_leader.HasCommitted)
        {
            return new ApiError(ErrorCode.RequestTimedOut, "The leader has not committed a record in its epoch yet; try again");
        }

        if (_node.KRaftVersion == 0)
        {
            return new ApiError(
                ErrorCode.UnsupportedVersion,
                "The voters are set in controller.quorum.voters and cannot be changed while kraft.version is 0; "
                    + "upgrade kraft.version to 1 first"
            );
        }

        return _node.HasUncommittedVoterChange
            ? new ApiError(ErrorCode.RequestTimedOut, "The previous voter change is not committed yet; try again")
            : ApiError.None;
    }
}
