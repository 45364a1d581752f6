using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A consumer group member. Immutable.</summary>
internal sealed record ConsumerMember(string Id) : GroupMember(Id), IRecordedMember<ConsumerMember>
{
    /// <summary>The subscribed topic names, distinct and in ordinal order.</summary>
    public ImmutableArray<string> Topics { get; init; } = [];

    /// <summary>The subscribed regular expression, or an empty string.</summary>
    public string Pattern { get; init; } = "";

    /// <summary>The requested server assignor, or null.</summary>
    public string? ServerAssignor { get; init; }

    /// <summary>The join metadata of a classic-protocol member, or null.</summary>
    public ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData? Classic { get; init; }

    /// <summary>The assigned partitions, sorted.</summary>
    public ImmutableArray<HeldPartition> Assigned { get; init; } = [];

    /// <summary>The partitions pending revocation, sorted.</summary>
    public ImmutableArray<HeldPartition> Revoking { get; init; } = [];

    /// <inheritdoc/>
    public override int? SessionTimeoutMs => Classic?.SessionTimeoutMs;

    /// <summary>A static member of the classic protocol stops without leaving, so it is always replaceable.</summary>
    public override bool IsReplaceable => base.IsReplaceable || Classic is not null;

    /// <inheritdoc/>
    public override int HeldCount => Assigned.Length + Revoking.Length;

    /// <inheritdoc/>
    public override long Measure() =>
        base.Measure()
        + GroupSizes.MeasureNames(Topics)
        + StateSize.Measure(Pattern)
        + (Classic?.SupportedProtocols.Sum(each => (2 * GroupSizes.ItemBytes) + StateSize.Measure(each.Name) + each.Metadata.Length) ?? 0);

    /// <summary>Whether both members have the same member metadata record.</summary>
    public bool HasSameMetadataAs(ConsumerMember other) =>
        HasSameClientAs(other)
        && Topics.SequenceEqual(other.Topics)
        && Pattern == other.Pattern
        && ServerAssignor == other.ServerAssignor
        && HasSameClassicAs(other);

    /// <summary>Whether both members have the same current assignment record.</summary>
    public bool HasSameAssignmentAs(ConsumerMember other) =>
        HasSameProgressAs(other) && Assigned.SequenceEqual(other.Assigned) && Revoking.SequenceEqual(other.Revoking);

    public GroupRecord CreateMetadataRecord(string groupId) => MemberRecords.CreateMetadataRecord(groupId, this);

    public GroupRecord CreateAssignmentRecord(string groupId) => MemberRecords.CreateAssignmentRecord(groupId, this);

    /// <summary>Returns the member with a new epoch and assignment.</summary>
    public ConsumerMember MoveTo(
        int epoch,
        MemberProgress progress,
        ImmutableArray<HeldPartition> assigned,
        ImmutableArray<HeldPartition> revoking
    ) => this with { PreviousEpoch = Epoch, Epoch = epoch, Progress = progress, Assigned = assigned, Revoking = revoking };

    private bool HasSameClassicAs(ConsumerMember other)
    {
        if (Classic is not { } first || other.Classic is not { } second)
        {
            return ReferenceEquals(Classic, other.Classic);
        }

        return first.SessionTimeoutMs == second.SessionTimeoutMs
            && first.SupportedProtocols.Count == second.SupportedProtocols.Count
            && first
                .SupportedProtocols.Zip(second.SupportedProtocols)
                .All(pair => pair.First.Name == pair.Second.Name && pair.First.Metadata.AsSpan().SequenceEqual(pair.Second.Metadata));
    }
}
