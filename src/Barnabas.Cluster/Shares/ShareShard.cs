using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Cluster.Shares;

/// <summary>
/// The share groups that one loop of a broker serves as partition leader. All sessions and share partitions of a group are on the same
/// loop, so a fetch from many partitions runs in one task. Owned by that loop.
/// </summary>
public sealed class ShareShard(Loop loop, ShareDependencies dependencies, Randomness random)
{
    private readonly Dictionary<string, LocalShareGroup> _groups = new(StringComparer.Ordinal);

    public Loop Loop => loop;

    internal ShareDependencies Dependencies => dependencies;

    internal Randomness Random => random;

    internal ShareBatchReader Reader { get; } = new();

    /// <summary>Closes the sessions that a connection has opened, which releases their records.</summary>
    public void OnDisconnected(object connection)
    {
        foreach (var session in _groups.Values.SelectMany(group => group.Sessions).Where(each => each.Connection == connection).ToArray())
        {
            session.Group.Close(session);
        }
    }

    /// <summary>Returns the current figures of all loaded share partitions.</summary>
    public IEnumerable<SharePartitionStatus> ListPartitions() =>
        _groups.Values.SelectMany(group => group.Partitions).Select(partition => partition.GetStatus()).OfType<SharePartitionStatus>();

    /// <summary>Drops all share partitions and fails their waiting requests, at shutdown.</summary>
    public void Stop()
    {
        foreach (var partition in _groups.Values.SelectMany(group => group.Partitions).ToArray())
        {
            partition.Close(new ShareError(Base.ErrorCode.NotLeaderOrFollower));
        }
    }

    internal LocalShareGroup? Find(string groupId) => _groups.GetValueOrDefault(groupId);

    internal LocalShareGroup GetOrAdd(string groupId) => Find(groupId) ?? (_groups[groupId] = new LocalShareGroup(this, groupId));

    internal void Remove(LocalShareGroup group) => _groups.Remove(group.Id);
}
