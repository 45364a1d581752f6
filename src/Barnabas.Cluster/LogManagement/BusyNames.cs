using Barnabas.Log;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// The partitions that have no replica, but whose directory is being created, recovered or renamed. A topic that is recreated with the same
/// name must wait for them. So must one whose name differs only in letter case, because some disks give both the same directory. On such
/// disks, a move also holds its name. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class BusyNames
{
    private readonly Dictionary<TopicPartition, (int Count, Action? Waiting)> _names = [];

    public void Add(TopicPartition name)
    {
        var (count, waiting) = _names.GetValueOrDefault(IgnoreCase(name));
        _names[IgnoreCase(name)] = (count + 1, waiting);
    }

    public bool Contains(TopicPartition name) => _names.ContainsKey(IgnoreCase(name));

    /// <summary>Runs the action when a busy name is released.</summary>
    public void Wait(TopicPartition name, Action released)
    {
        var (count, waiting) = _names[IgnoreCase(name)];
        _names[IgnoreCase(name)] = (count, waiting + released);
    }

    public void Release(TopicPartition name)
    {
        _names.Remove(IgnoreCase(name), out var busy);
        if (busy.Count > 1)
        {
            _names[IgnoreCase(name)] = (busy.Count - 1, busy.Waiting);
            return;
        }

        if (_names.Count == 0)
        {
            _names.TrimExcess();
        }

        busy.Waiting?.Invoke();
    }

    private static TopicPartition IgnoreCase(TopicPartition name) => name with { Topic = name.Topic.ToLowerInvariant() };
}
