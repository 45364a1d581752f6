namespace Barnabas.Cluster.Groups.Streams.Placement;

/// <summary>The reason why a member has a task's state, from best to worst.</summary>
internal enum ClaimKind
{
    Active,
    Standby,
    Offsets,
}

/// <summary>A member's claim to a task whose state it has. Immutable.</summary>
internal sealed record Claim(Worker Worker, ClaimKind Kind, long Offset)
{
    /// <summary>Orders the claims to one task by kind, and then by descending offset.</summary>
    public static int BestFirst(Claim a, Claim b) => (a.Kind, b.Offset, a.Worker.Position).CompareTo((b.Kind, a.Offset, b.Worker.Position));
}

/// <summary>A member during an assignment. Owned by one call of the assignor.</summary>
internal sealed class Worker(int member, int process, int position)
{
    /// <summary>The member's index in the assignor's input.</summary>
    public int Member => member;

    /// <summary>The index of the member's process.</summary>
    public int ProcessIndex => process;

    /// <summary>The index in the list of workers, which breaks ties.</summary>
    public int Position => position;

    /// <summary>The number of tasks that the member has received, in any role.</summary>
    public int Load { get; set; }
}

/// <summary>A task during an assignment. Owned by one call of the assignor.</summary>
internal sealed class PlacedTask(SubtopologyTasks subtopology, int subtopologyIndex, int partition)
{
    public TaskId Id => new(subtopology.Id, partition);

    public SubtopologyTasks Subtopology => subtopology;

    public int SubtopologyIndex => subtopologyIndex;

    /// <summary>At most one claim per member, from best to worst.</summary>
    public List<Claim> Claims { get; } = [];

    public Worker? Active { get; set; }

    public List<Worker> Standbys { get; } = [];

    /// <summary>Whether the worker's process lacks the task, not counting a standby on <paramref name="donor"/>.</summary>
    public bool Allows(Worker worker, Worker? donor = null) =>
        Active?.ProcessIndex != worker.ProcessIndex && !Standbys.Exists(each => each != donor && each.ProcessIndex == worker.ProcessIndex);
}
