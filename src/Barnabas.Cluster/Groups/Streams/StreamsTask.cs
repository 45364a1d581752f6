using System.Collections.Immutable;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>What a member does with a task.</summary>
internal enum TaskRole : byte
{
    /// <summary>The member processes the task's records.</summary>
    Active,

    /// <summary>The member replicates the task's state.</summary>
    Standby,

    /// <summary>The member replicates the task's state before it becomes active. Kafka 4.4 and Barnabas do not assign this role.</summary>
    Warmup,
}

/// <summary>A task: one partition number of a subtopology's input topics. Ordered by subtopology, then by partition.</summary>
internal readonly record struct TaskId(string Subtopology, int Partition) : IComparable<TaskId>
{
    /// <inheritdoc/>
    public int CompareTo(TaskId other) =>
        string.CompareOrdinal(Subtopology, other.Subtopology) is var order and not 0 ? order : Partition.CompareTo(other.Partition);
}

/// <summary>A task in a role. Ordered by task, then by role.</summary>
internal readonly record struct StreamsTask(TaskId Id, TaskRole Role) : IComparable<StreamsTask>
{
    /// <inheritdoc/>
    public int CompareTo(StreamsTask other) => Id.CompareTo(other.Id) is var order and not 0 ? order : Role - other.Role;
}

/// <summary>A task that a member holds. The member may not commit its offsets with a member epoch below <paramref name="Epoch"/>.</summary>
/// <param name="Task">The task and its role.</param>
/// <param name="Epoch">For an active task, the epoch of the target assignment that gave it to the member; otherwise 0.</param>
internal readonly record struct HeldTask(StreamsTask Task, int Epoch = 0) : IComparable<HeldTask>
{
    /// <summary>Compares the tasks only, so that a sorted array can be searched by task.</summary>
    public int CompareTo(HeldTask other) => Task.CompareTo(other.Task);
}

/// <summary>Task sets as sorted arrays, and their conversion to and from the lists of records and messages. Stateless.</summary>
internal static class TaskLists
{
    /// <summary>Converts the three lists of a message.</summary>
    public static ImmutableArray<StreamsTask> From<T>(
        List<T> active,
        List<T> standby,
        List<T> warmup,
        Func<T, (string Subtopology, List<int> Partitions)> read
    )
    {
        return [.. Read(active, TaskRole.Active).Concat(Read(standby, TaskRole.Standby)).Concat(Read(warmup, TaskRole.Warmup)).Order()];

        IEnumerable<StreamsTask> Read(List<T> list, TaskRole role) =>
            list.Select(read)
                .SelectMany(each => each.Partitions, (each, partition) => new StreamsTask(new TaskId(each.Subtopology, partition), role));
    }

    /// <summary>Groups the sorted tasks of one role by subtopology.</summary>
    public static List<T> BySubtopology<T>(this IEnumerable<StreamsTask> tasks, TaskRole role, Func<string, List<int>, T> create) =>
        [
            .. tasks
                .Where(task => task.Role == role)
                .GroupBy(task => task.Id.Subtopology, task => task.Id.Partition)
                .Select(partitions => create(partitions.Key, [.. partitions])),
        ];

    /// <summary>Whether the sorted array contains the task in its role.</summary>
    public static bool ContainsTask(this ImmutableArray<StreamsTask> tasks, StreamsTask task) => tasks.BinarySearch(task) >= 0;

    /// <summary>Returns the task with its assignment epoch, or null.</summary>
    public static HeldTask? Find(this ImmutableArray<HeldTask> tasks, StreamsTask task) =>
        tasks.BinarySearch(new HeldTask(task)) is var index and >= 0 ? tasks[index] : null;
}
