using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// A member of a group, without clock and sockets: answers and ticks come in, requests, assignments and revocations go out to its host. Owned
/// by the client's loop.
/// </summary>
internal abstract class GroupMembership(MemberSettings settings, IMemberHost host, IPartitionKeeper keeper)
{
    /// <summary>For telling the coordinator that this member goes.</summary>
    protected const int LeaveLimitMs = 5000;

    /// <summary>What this member has, in the order in which it got it.</summary>
    protected List<TopicPartition> Held { get; } = [];

    protected MemberSettings Settings => settings;

    protected IMemberHost Host => host;

    protected IPartitionKeeper Keeper => keeper;

    /// <summary>Empty until the group knows this member.</summary>
    public string MemberId { get; protected set; } = "";

    /// <summary>The group's generation, or the member's epoch: what commits are judged by. -1 for none.</summary>
    public int Generation { get; protected set; } = -1;

    public IReadOnlyList<TopicPartition> Owned => Held;

    /// <summary>When <see cref="Tick"/> is next needed, by the host's clock; <see cref="long.MaxValue"/> for never.</summary>
    public long DueMs
    {
        get;
        protected set
        {
            field = value;
            host.TickAt(value);
        }
    } = long.MaxValue;

    /// <summary>True once the group has no place for this member.</summary>
    public bool IsOver { get; private set; }

    /// <summary>What to read, from now on. The first call joins the group.</summary>
    /// <param name="topics">By name; those that exist, for a pattern that the client matches itself.</param>
    /// <param name="pattern">For the coordinator to match; null where names say it all.</param>
    public abstract void Subscribe(IReadOnlyCollection<string> topics, string? pattern);

    /// <summary>Time has passed.</summary>
    public abstract void Tick();

    /// <summary>
    /// The user has not asked for records for too long: the partitions go to others until <see cref="Return"/>.
    /// </summary>
    public abstract void StepOut();

    /// <summary>The user asks for records again.</summary>
    public abstract void Return();

    /// <summary>Goes for good, with everything revoked before; <paramref name="left"/> is called when the coordinator knows, or cannot be told.</summary>
    public abstract void Leave(Action left);

    /// <summary>A commit was refused: the group has gone on without this member, or with its double.</summary>
    public abstract void Refused(ErrorCode error);

    /// <summary>The cluster has said something new of its topics.</summary>
    /// <param name="partitionCount">0 for a topic that does not exist, null for one of which nothing was said.</param>
    /// <returns>True while this member waits for a topic that does not exist yet.</returns>
    public virtual bool TopicsChanged(Func<string, int?> partitionCount) => false;

    protected void Gain(IReadOnlyCollection<TopicPartition> partitions)
    {
        Held.AddRange(partitions);
        if (partitions.Count > 0)
        {
            Keeper.Assign(partitions);
        }
    }

    protected void LoseAll()
    {
        TopicPartition[] lost = [.. Held];
        Held.Clear();
        if (lost.Length > 0)
        {
            Keeper.Lose(lost);
        }
    }

    protected void Fail(ErrorCode error, string text) => Fail(new CallFault(error, $"group {settings.GroupId}: {text}"));

    protected void Fail(CallFault fault)
    {
        IsOver = true;
        DueMs = long.MaxValue;
        LoseAll();
        Keeper.Fail(fault);
    }

    /// <summary>For an answer that no member can go on with.</summary>
    protected void FailFor(ErrorCode error, string? text) => Fail(error, error switch
    {
        ErrorCode.FencedInstanceId or ErrorCode.UnreleasedInstanceId =>
            $"another member has the group.instance.id {settings.InstanceId}: give each its own, and end the old one first",
        ErrorCode.UnsupportedVersion =>
            "the broker does not support group.protocol=consumer, which needs Kafka 4.0 or later: set group.protocol=classic",
        ErrorCode.InconsistentGroupProtocol =>
            "the members have no assignor in common: list the others' in partition.assignment.strategy as well",
        _ => $"{error.ProtocolName()}{(text is null ? "" : ": " + text)}",
    });
}
