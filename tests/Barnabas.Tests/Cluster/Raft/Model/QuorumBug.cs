namespace Barnabas.Tests.Cluster.Raft.Model;

/// <summary>A Raft bug that the model simulates around the production nodes, with the same effect as if they contained it.</summary>
public enum QuorumBug
{
    None,

    /// <summary>A node forgets its vote when it restarts.</summary>
    VoteForgotten,

    /// <summary>A vote is sent before it is on disk.</summary>
    VoteToldEarly,

    /// <summary>A leader commits entries of earlier epochs because a majority has them.</summary>
    OldEpochCounted,

    /// <summary>A vote is granted to the first candidate, even if its log is behind.</summary>
    LogsNotCompared,

    /// <summary>A pre-vote request increments the epoch.</summary>
    PreVoteBumpsEpoch,

    /// <summary>A follower grants pre-votes although its leader is responding.</summary>
    LeaderNotDefended,

    /// <summary>A leader counts entries that it has not synced itself.</summary>
    LeaderNotStored,

    /// <summary>A follower fetches again before it has synced the previous entries.</summary>
    FollowerNotStored,

    /// <summary>A leader starts a voter change before the previous one is committed.</summary>
    TwoChangesAtOnce,

    /// <summary>A node keeps using a voter set that was truncated from its log.</summary>
    CutVotersKept,
}
