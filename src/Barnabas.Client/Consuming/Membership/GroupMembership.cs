using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// The state machine of a group member. It has no clock or socket: its host delivers responses and ticks, and sends its requests. Owned by
/// the client's loop.
/// </summary>
internal abstract class GroupMembership(MemberSettings settings, IMemberHost host, IAssignmentListener listener)
{
    /// <summary>The time limit for notifying the coordinator that this member leaves.</summary>
    protected const int LeaveTimeoutMs = 5000;

    /// <summary>The owned partitions, in the order of their assignment.</summary>
    protected List<TopicPartition> OwnedPartitions { get; } = [];

    protected MemberSettings Settings => settings;

    protected IMemberHost Host => host;

    protected IAssignmentListener Listener => listener;

    /// <summary>The member ID, which is empty until one is allocated.</summary>
    public string MemberId { get; protected set; } = "";

    /// <summary>The generation or member epoch with which commits are validated, or -1.</summary>
    public int Generation { get; protected set; } = -1;

    public IReadOnlyList<TopicPartition> Owned => OwnedPartitions;

    /// <summary>When <see cref="Tick"/> is next due, by the host's clock, or <see cref="long.MaxValue"/> for never.</summary>
    public long DueMs
    {
        get;
        protected set
        {
            field = value;
            host.TickAt(value);
        }
    } = long.MaxValue;

    /// <summary>Whether the membership has failed permanently.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Sets the subscription. The first call joins the group.</summary>
    /// <param name="topics">The topic names, or the matches of a client-side pattern.</param>
    /// <param name="pattern">A pattern for the coordinator to match, or null.</param>
    public abstract void Subscribe(IReadOnlyCollection<string> topics, string? pattern);

    /// <summary>Sends the heartbeat or retry that is due.</summary>
    public abstract void Tick();

    /// <summary>Leaves the group until <see cref="ResumeAfterPollTimeout"/>, after a denial or an exceeded poll interval.</summary>
    public abstract void LeaveOnPollTimeout();

    /// <summary>Rejoins, because the application is reading again.</summary>
    public abstract void ResumeAfterPollTimeout();

    /// <summary>
    /// Leaves the group after all partitions were revoked. Calls <paramref name="onLeft"/> when the coordinator has responded or cannot be
    /// reached.
    /// </summary>
    public abstract void Leave(Action onLeft);

    /// <summary>
    /// Returns whether this member still has this ID and generation. The generation alone is not enough, because it starts again in a
    /// group that the coordinator has lost.
    /// </summary>
    public bool HasIdentity(string memberId, int generation) => MemberId == memberId && Generation == generation;

    /// <summary>Handles a commit that the coordinator rejected because of this member's generation or identity.</summary>
    public abstract void OnCommitRejected(ErrorCode error);

    /// <summary>Handles new topic metadata.</summary>
    /// <param name="partitionCount">Returns a topic's partition count: 0 if the topic does not exist, or null if its metadata is not
    /// cached.</param>
    /// <returns>Whether this member is waiting for a topic to be created.</returns>
    public virtual bool OnTopicsChanged(Func<string, int?> partitionCount) => false;

    protected void AddPartitions(IReadOnlyCollection<TopicPartition> partitions)
    {
        OwnedPartitions.AddRange(partitions);
        if (partitions.Count > 0)
        {
            Listener.Assign(partitions);
        }
    }

    protected void LoseAll()
    {
        TopicPartition[] lost = [.. OwnedPartitions];
        OwnedPartitions.Clear();
        if (lost.Length > 0)
        {
            Listener.Lose(lost);
        }
    }

    protected void Fail(ErrorCode error, string text) => Fail(new CallFailure(error, $"group {settings.GroupId}: {text}"));

    protected void Fail(CallFailure failure)
    {
        HasFailed = true;
        DueMs = long.MaxValue;
        LoseAll();
        Listener.Fail(failure);
    }

    /// <summary>Fails the membership permanently, with a message that explains the error.</summary>
    protected void FailWithHint(ErrorCode error, string? text) =>
        Fail(
            error,
            error switch
            {
                ErrorCode.FencedInstanceId or ErrorCode.UnreleasedInstanceId =>
                    $"another member uses group.instance.id {settings.InstanceId}: give each instance a unique ID, "
                        + "and stop the old instance first",
                ErrorCode.UnsupportedVersion =>
                    "the broker does not support group.protocol=consumer, which needs Kafka 4.0 or later: set group.protocol=classic",
                ErrorCode.InconsistentGroupProtocol =>
                    "the group's members have no assignor in common: add an assignor of the other members to partition.assignment.strategy",
                _ => $"{error.ProtocolName()}{(text is null ? "" : ": " + text)}",
            }
        );
}
