using Barnabas.Base;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>What a fetch request says about one partition. Immutable.</summary>
/// <param name="Offset">The fetch offset.</param>
/// <param name="LastEpoch">The source's leader epoch of the last mirrored batch, or -1.</param>
/// <param name="LeaderEpoch">The source's current leader epoch.</param>
internal readonly record struct SourcePosition(long Offset, int LastEpoch, int LeaderEpoch);

/// <summary>
/// A partition of a <see cref="SourceSession{TPartition}"/>. Once it is ready and requested, it must not change until a response lists it
/// or it leaves the session.
/// </summary>
internal interface ISessionPartition
{
    /// <summary>The partition's key in the source.</summary>
    (Uuid TopicId, int Partition) Key { get; }

    /// <summary>Whether the partition belongs in the next fetch request.</summary>
    bool IsReady { get; }

    /// <summary>The check that must finish before the partition continues, or null.</summary>
    GapCheck? Gap { get; }

    /// <summary>Where the next fetch starts.</summary>
    SourcePosition Position { get; }
}
