using Barnabas.Log;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// The partitions that have no replica, but whose directory is being created, recovered or renamed. A topic that is recreated with the same
/// name must wait for them. Owned by the loop of <see cref="Partitions.LocalReplicas"/>.
/// </summary>
internal sealed class BusyNames
{
    private readonly Dictionary<TopicPartition, Action?> _waiting = [];

    public void Add(TopicPartition name) => _waiting.Add(name, null);

    public bool Contains(TopicPartition name) => _waiting.ContainsKey(name);

    /// <summary>Runs the action when a busy name is released.</summary>
    public void Wait(TopicPartition name, Action released) => _waiting[name] += released;

    public void Release(TopicPartition name)
    {
        _waiting.Remove(name, out var waiting);
        if (_waiting.Count == 0)
        {
            _waiting.TrimExcess();
        }

        waiting?.Invoke();
    }
}
