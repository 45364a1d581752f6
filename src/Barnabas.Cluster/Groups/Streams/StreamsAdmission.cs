using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>The result of validating a joining or regular heartbeat against its streams group. Immutable.</summary>
/// <param name="Found">The sender as the group knows it.</param>
/// <param name="Topology">The group's topology, or the sender's if the group has none.</param>
/// <param name="Plan">What that topology requires of the current topics.</param>
/// <param name="Owned">The sorted tasks that the sender reports, or null if it does not report them.</param>
internal sealed record StreamsAdmission(
    MemberLookup<StreamsMember> Found,
    StreamsTopology Topology,
    TopologyPlan Plan,
    ImmutableArray<StreamsTask>? Owned
)
{
    /// <summary>Returns either the admission or the error with the highest precedence, without changing the group.</summary>
    public static (StreamsAdmission? Admission, GroupError? Error) Validate(
        StreamsGroup group,
        StreamsGroupHeartbeatRequest request,
        GroupConfig config,
        MetadataImage image
    )
    {
        ImmutableArray<StreamsTask>? owned = request is { ActiveTasks: { } active, StandbyTasks: { } standby, WarmupTasks: { } warmup }
            ? TaskLists.From(active, standby, warmup, tasks => (tasks.SubtopologyId, tasks.Partitions))
            : null;
        var found = new MemberIdentity(request.MemberId, request.InstanceId, request.MemberEpoch).Find(group, member =>
            owned?.All(task => member.Assigned.Find(task) is not null) == true
        );
        var sent = request.Topology is null ? null : StreamsTopology.From(request.Topology);
        var error = found.Error ?? group.CheckCapacity(request.MemberId, request.InstanceId, config) ?? Compare(sent, group.Topology);
        if (error is not null || (group.Topology ?? sent) is not { } topology)
        {
            return (null, error ?? new GroupError(ErrorCode.FencedMemberEpoch, "The group has no topology. The member must rejoin."));
        }

        var plan = group.Topology is null ? TopologyPlanner.Plan(topology, image) : group.GetPlan(image);
        error = plan.IsReady ? ValidateTasks(owned ?? [], plan) : plan.Error;
        return (error is null ? new StreamsAdmission(found, topology, plan, owned) : null, error);
    }

    private static GroupError? Compare(StreamsTopology? sent, StreamsTopology? stored) =>
        sent is null || stored is null || sent.Epoch < stored.Epoch || sent.IsSameAs(stored)
            ? null
            : GroupError.Invalid("The group has another topology. To change it, use a new application ID or delete the group.");

    private static GroupError? ValidateTasks(ImmutableArray<StreamsTask> tasks, TopologyPlan plan)
    {
        foreach (var ((id, partition), _) in tasks)
        {
            if (!plan.TaskCounts.TryGetValue(id, out var count))
            {
                return GroupError.Invalid($"The member reports a task of the unknown subtopology {id}.");
            }

            if (partition < 0 || partition >= count)
            {
                return GroupError.Invalid($"The member reports task {id}_{partition}, but that subtopology has only {count} tasks.");
            }
        }

        return null;
    }
}
