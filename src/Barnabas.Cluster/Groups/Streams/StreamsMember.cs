using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using StoredTasks = StreamsGroupCurrentMemberAssignmentValue.TaskIds;

/// <summary>A streams group member: one stream thread of a Kafka Streams process. Immutable.</summary>
internal sealed record StreamsMember(string Id) : GroupMember(Id), IRecordedMember<StreamsMember>
{
    // The records of streams groups number the states from 1.
    private const int StoredStateOffset = 1;

    /// <summary>The epoch of the topology that the member runs.</summary>
    public int TopologyEpoch { get; init; } = -1;

    /// <summary>Identifies the application instance. Its members share one state directory.</summary>
    public string ProcessId { get; init; } = "";

    /// <summary>The address at which the instance serves interactive queries, or null.</summary>
    public (string Host, ushort Port)? Endpoint { get; init; }

    /// <summary>The client tags, ordered by key.</summary>
    public ImmutableArray<(string Key, string Value)> Tags { get; init; } = [];

    /// <summary>The assigned tasks, sorted.</summary>
    public ImmutableArray<HeldTask> Assigned { get; init; } = [];

    /// <summary>The tasks pending revocation, sorted.</summary>
    public ImmutableArray<HeldTask> Revoking { get; init; } = [];

    /// <summary>The assigned tasks without their epochs, sorted.</summary>
    public IEnumerable<StreamsTask> Tasks => Assigned.Select(held => held.Task);

    /// <inheritdoc/>
    public override int HeldCount => Assigned.Length + Revoking.Length;

    /// <summary>Estimates the memory of a client tag or a topic setting.</summary>
    public static long MeasurePair(string key, string value) => GroupSizes.ItemBytes + StateSize.Measure(key) + StateSize.Measure(value);

    /// <inheritdoc/>
    public override long Measure() =>
        base.Measure()
        + StateSize.Measure(ProcessId)
        + StateSize.Measure(Endpoint?.Host)
        + Tags.Sum(tag => MeasurePair(tag.Key, tag.Value));

    /// <summary>Returns tags with distinct keys in ordinal order.</summary>
    public static ImmutableArray<(string Key, string Value)> SortTags(IEnumerable<(string Key, string Value)> tags) =>
        [.. tags.DistinctBy(tag => tag.Key).OrderBy(tag => tag.Key, StringComparer.Ordinal)];

    /// <summary>Whether the fields that an assignor may use are equal.</summary>
    public bool HasSamePlacementAs(StreamsMember other) =>
        TopologyEpoch == other.TopologyEpoch && RackId == other.RackId && ProcessId == other.ProcessId && Tags.SequenceEqual(other.Tags);

    /// <summary>Whether both members have the same member metadata record.</summary>
    public bool HasSameMetadataAs(StreamsMember other) => HasSameClientAs(other) && HasSamePlacementAs(other) && Endpoint == other.Endpoint;

    /// <summary>Whether both members have the same current assignment record.</summary>
    public bool HasSameAssignmentAs(StreamsMember other) =>
        HasSameProgressAs(other) && Assigned.SequenceEqual(other.Assigned) && Revoking.SequenceEqual(other.Revoking);

    public StreamsMember With(StreamsGroupMemberMetadataValue value) =>
        this with
        {
            InstanceId = value.InstanceId,
            RackId = value.RackId,
            ClientId = value.ClientId,
            ClientHost = value.ClientHost,
            RebalanceTimeoutMs = value.RebalanceTimeoutMs,
            TopologyEpoch = value.TopologyEpoch,
            ProcessId = value.ProcessId,
            Endpoint = value.UserEndpoint is { } endpoint ? (endpoint.Host, endpoint.Port) : null,
            Tags = SortTags(value.ClientTags.Select(tag => (tag.Key, tag.Value))),
        };

    public StreamsMember With(StreamsGroupCurrentMemberAssignmentValue value) =>
        this with
        {
            Epoch = value.MemberEpoch,
            PreviousEpoch = value.PreviousMemberEpoch,
            Progress = value.State - StoredStateOffset is var state and >= 0 and <= 2 ? (MemberProgress)state : MemberProgress.Unknown,
            Assigned = Read(value.ActiveTasks, value.StandbyTasks, value.WarmupTasks, value.MemberEpoch),
            Revoking = Read(
                value.ActiveTasksPendingRevocation,
                value.StandbyTasksPendingRevocation,
                value.WarmupTasksPendingRevocation,
                value.MemberEpoch
            ),
        };

    public GroupRecord CreateMetadataRecord(string groupId) =>
        new MembershipRecord(
            MembershipRecordType.StreamsMember,
            groupId,
            Id,
            new StreamsGroupMemberMetadataValue
            {
                InstanceId = InstanceId,
                RackId = RackId,
                ClientId = ClientId,
                ClientHost = ClientHost,
                RebalanceTimeoutMs = RebalanceTimeoutMs,
                TopologyEpoch = TopologyEpoch,
                ProcessId = ProcessId,
                UserEndpoint = Endpoint is var (host, port)
                    ? new StreamsGroupMemberMetadataValue.Endpoint { Host = host, Port = port }
                    : null,
                ClientTags = [.. Tags.Select(tag => new StreamsGroupMemberMetadataValue.KeyValue { Key = tag.Key, Value = tag.Value })],
            }
        );

    public GroupRecord CreateAssignmentRecord(string groupId) =>
        new MembershipRecord(
            MembershipRecordType.StreamsCurrent,
            groupId,
            Id,
            new StreamsGroupCurrentMemberAssignmentValue
            {
                MemberEpoch = Epoch,
                PreviousMemberEpoch = PreviousEpoch,
                State = (sbyte)(Progress == MemberProgress.Unknown ? (int)Progress : (int)Progress + StoredStateOffset),
                ActiveTasks = Write(Assigned, TaskRole.Active),
                StandbyTasks = Write(Assigned, TaskRole.Standby),
                WarmupTasks = Write(Assigned, TaskRole.Warmup),
                ActiveTasksPendingRevocation = Write(Revoking, TaskRole.Active),
                StandbyTasksPendingRevocation = Write(Revoking, TaskRole.Standby),
                WarmupTasksPendingRevocation = Write(Revoking, TaskRole.Warmup),
            }
        );

    // Active tasks without an assignment epoch, from older brokers, get the member epoch.
    private static ImmutableArray<HeldTask> Read(List<StoredTasks> active, List<StoredTasks> standby, List<StoredTasks> warmup, int epoch)
    {
        var actives = active.SelectMany(tasks =>
            tasks.Partitions.Select(
                (partition, i) =>
                    new HeldTask(
                        new StreamsTask(new TaskId(tasks.SubtopologyId, partition), TaskRole.Active),
                        tasks.AssignmentEpochs is { } epochs && i < epochs.Count ? epochs[i] : epoch
                    )
            )
        );
        var replicas = TaskLists.From([], standby, warmup, tasks => (tasks.SubtopologyId, tasks.Partitions));
        return [.. actives.Concat(replicas.Select(task => new HeldTask(task))).Order()];
    }

    private static List<StoredTasks> Write(ImmutableArray<HeldTask> tasks, TaskRole role) =>
        [
            .. tasks
                .Where(held => held.Task.Role == role)
                .GroupBy(held => held.Task.Id.Subtopology)
                .Select(each => new StoredTasks
                {
                    SubtopologyId = each.Key,
                    Partitions = [.. each.Select(held => held.Task.Id.Partition)],
                    AssignmentEpochs = role == TaskRole.Active ? [.. each.Select(held => held.Epoch)] : null,
                }),
        ];
}
