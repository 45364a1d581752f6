using System.Collections.Immutable;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>A member as input to the task assignor. Immutable.</summary>
/// <param name="ProcessId">The member's process.</param>
/// <param name="Current">The tasks that the member has now.</param>
/// <param name="StateOffsets">The changelog offsets of the task state that the member has on disk.</param>
internal sealed record TaskCandidate(
    string ProcessId, IEnumerable<StreamsTask> Current, IEnumerable<(TaskId Task, long Offset)> StateOffsets);

/// <summary>
/// Assigns active and standby tasks. The members' numbers of active tasks differ by at most one. Within that limit, a task stays with its
/// owner, or moves to a member that has its state. No process gets a task twice. Owned by one call.
/// </summary>
internal sealed class StickyAssignor
{
    private readonly List<Member> _members = [];
    private readonly Dictionary<TaskId, Member> _owners = [];
    private readonly ILookup<TaskId, Member> _replicas;
    private readonly SortedSet<Instance> _byLoad = new(Comparer<Instance>.Create((a, b) => a.Load.CompareTo(b.Load)));
    private int _quota;
    private int _extras;

    private StickyAssignor(IReadOnlyList<TaskCandidate> candidates)
    {
        var instances = new Dictionary<string, Instance>();
        var replicas = new List<(TaskId Task, Member Member, bool IsRunning, long Offset)>();
        foreach (var candidate in candidates)
        {
            instances.TryAdd(candidate.ProcessId, new Instance(instances.Count));
            var member = new Member(instances[candidate.ProcessId]);
            member.Instance.Members.Add(member);
            _members.Add(member);
            var offsets = candidate.StateOffsets.DistinctBy(each => each.Task).ToDictionary();
            foreach (var task in candidate.Current)
            {
                offsets.Remove(task.Id, out var offset);
                if (task.Role == TaskRole.Active)
                {
                    _owners[task.Id] = member;
                }
                else
                {
                    replicas.Add((task.Id, member, true, offset));
                }
            }

            replicas.AddRange(offsets.Select(each => (each.Key, member, false, each.Value)));
        }

        _replicas = replicas.OrderByDescending(each => (each.IsRunning, each.Offset)).ToLookup(each => each.Task, each => each.Member);
        _byLoad.UnionWith(instances.Values);
    }

    /// <summary>Returns each member's sorted tasks, in member order.</summary>
    /// <param name="members">At least one member.</param>
    /// <param name="subtopologies">Each subtopology's number of tasks, and whether it has changelog topics.</param>
    /// <param name="standbyReplicas">The number of standby tasks for each task with a changelog, as far as there are processes.</param>
    public static ImmutableArray<StreamsTask>[] Assign(
        IReadOnlyList<TaskCandidate> members, IReadOnlyList<(string Id, int Tasks, bool IsStateful)> subtopologies, int standbyReplicas)
    {
        var assignor = new StickyAssignor(members);
        var tasks = GetTasks(subtopologies);
        assignor.AssignActive(tasks);
        var stateful = GetTasks(subtopologies.Where(each => each.IsStateful));
        assignor.AssignStandby(stateful, Math.Min(standbyReplicas, assignor._byLoad.Count - 1), tasks.Count);
        return [.. assignor._members.Select(member => member.Tasks.Order().ToImmutableArray())];
    }

    // Ordered by partition first, so that a member that must give up tasks keeps some of each subtopology.
    private static List<TaskId> GetTasks(IEnumerable<(string Id, int Tasks, bool IsStateful)> subtopologies) =>
    [
        .. subtopologies.SelectMany(each => Enumerable.Range(0, each.Tasks), (each, partition) => new TaskId(each.Id, partition))
            .OrderBy(task => task.Partition),
    ];

    private void AssignActive(List<TaskId> tasks)
    {
        SetQuota(tasks.Count);
        var open = tasks.FindAll(task => !TryKeep(task, TaskRole.Active, GetOwner(task)));
        open.RemoveAll(task => TryKeep(task, TaskRole.Active, _replicas[task]));

        // Dealing the tasks by subtopology spreads each subtopology over the members.
        open.Sort();
        open.ForEach(task => GiveToLeastLoaded(task, TaskRole.Active));
    }

    private void AssignStandby(List<TaskId> tasks, int replicas, int activeTasks)
    {
        SetQuota(activeTasks + (tasks.Count * replicas));
        var open = tasks.SelectMany(task => Enumerable.Repeat(task, replicas))
            .Where(task => !TryKeep(task, TaskRole.Standby, GetOwner(task).Concat(_replicas[task]))).ToList();
        open.Sort();
        open.ForEach(task => GiveToLeastLoaded(task, TaskRole.Standby));
    }

    private IEnumerable<Member> GetOwner(TaskId task) => _owners.TryGetValue(task, out var owner) ? [owner] : [];

    // Each member may have the quota, and some members one task more.
    private void SetQuota(int tasks)
    {
        (_quota, _extras) = Math.DivRem(tasks, _members.Count);
        _extras -= _members.Count(member => member.Tasks.Count > _quota);
    }

    private bool TryKeep(TaskId task, TaskRole role, IEnumerable<Member> preferred)
    {
        var member = preferred.FirstOrDefault(
            each => !each.Instance.Tasks.Contains(task) && each.Tasks.Count < _quota + (_extras > 0 ? 1 : 0));
        if (member is not null)
        {
            Give(member, new StreamsTask(task, role));
        }

        return member is not null;
    }

    private void GiveToLeastLoaded(TaskId task, TaskRole role) => Give(
        _byLoad.First(instance => !instance.Tasks.Contains(task)).Members.MinBy(member => member.Tasks.Count)!,
        new StreamsTask(task, role));

    private void Give(Member member, StreamsTask task)
    {
        var instance = member.Instance;
        _byLoad.Remove(instance);
        _extras -= member.Tasks.Count == _quota ? 1 : 0;
        member.Tasks.Add(task);
        instance.Tasks.Add(task.Id);
        instance.Load =
            (instance.Members.Min(each => each.Tasks.Count), (double)instance.Tasks.Count / instance.Members.Count, instance.Index);
        _byLoad.Add(instance);
    }

    private sealed class Member(Instance instance)
    {
        public Instance Instance { get; } = instance;

        public List<StreamsTask> Tasks { get; } = [];
    }

    /// <summary>One process of the application.</summary>
    private sealed class Instance(int index)
    {
        public int Index { get; } = index;

        public List<Member> Members { get; } = [];

        public HashSet<TaskId> Tasks { get; } = [];

        /// <summary>The tasks of the least loaded member, the tasks per member, and the index, which makes the order total.</summary>
        public (int Least, double Mean, int Index) Load { get; set; } = (0, 0, index);
    }
}
