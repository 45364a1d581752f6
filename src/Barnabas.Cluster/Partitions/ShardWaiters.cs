namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The actions that wait for one condition of a replica. It allocates nothing until the first one waits. Owned by the shard.
/// </summary>
internal struct ShardWaiters
{
    private List<Action>? _actions;

    public readonly bool IsEmpty => _actions is not { Count: > 0 };

    /// <summary>Runs an action during this call if the condition holds, and otherwise with <see cref="WakeAll"/>.</summary>
    public void RunOrAdd(Action action, bool holds)
    {
        if (holds)
        {
            action();
            return;
        }

        (_actions ??= []).Add(action);
    }

    public readonly void Remove(Action action) => _actions?.Remove(action);

    /// <summary>Runs and removes all actions.</summary>
    public readonly void WakeAll()
    {
        while (_actions is [.., var last])
        {
            _actions.RemoveAt(_actions.Count - 1);
            last();
        }
    }
}
