using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>A member of either protocol that owns partitions, and commits and fetches their offsets. Owned by the world.</summary>
internal abstract class OwnerClient : MemberClient
{
    private readonly HashSet<(Uuid Topic, int Partition)> _owned = [];

    protected OwnerClient(SimWorld world, string name, OwnershipModel group, Randomness workload)
        : base(world, name, group.Name, workload)
    {
        Group = group;
        Group.Join(this);
        Instance = workload.Chance(0.3) ? name : null;
    }

    /// <summary>The member ID, or empty if the client is not a member.</summary>
    public string MemberId { get; protected set; } = "";

    /// <summary>The member epoch or generation, or 0.</summary>
    public int Epoch { get; protected set; }

    /// <summary>The partitions that the member believes it owns.</summary>
    public HashSet<(Uuid Topic, int Partition)> Owned => _owned;

    protected OwnershipModel Group { get; }

    /// <summary>The group instance ID of a static member, or null.</summary>
    protected string? Instance { get; }

    /// <summary>The latest assignment while a revocation may be pending, otherwise null.</summary>
    protected HashSet<(Uuid Topic, int Partition)>? Wanted { get; private set; }

    /// <inheritdoc/>
    protected override string Identity => $"as {MemberId} in epoch {Epoch}";

    /// <summary>Applies an assignment. New partitions are owned immediately, and revoked ones are released later.</summary>
    protected void Take(IEnumerable<(Uuid Topic, int Partition)> assigned)
    {
        Wanted = [.. assigned];
        Owned.UnionWith(Wanted);
        World.Acknowledged++;
    }

    /// <summary>Releases the partitions that are not in the latest assignment.</summary>
    protected void GiveUp()
    {
        if (Wanted is not null)
        {
            Owned.Clear();
            Owned.UnionWith(Wanted);
            Wanted = null;
        }
    }

    /// <summary>Releases all partitions.</summary>
    protected void LoseAll()
    {
        Owned.Clear();
        Wanted = null;
    }

    /// <summary>Discards the membership.</summary>
    protected virtual void Forget()
    {
        Epoch = 0;
        LoseAll();
    }

    /// <summary>Returns the names of a random subset of the topics.</summary>
    protected List<string> ChooseTopics(double chance) =>
    [
        .. World.Topics.Where(topic => topic is { NeedsId: false, IsDeleteAsked: false } && Random.Chance(chance))
            .Select(topic => topic.Name),
    ];

    /// <summary>Commits an offset of an owned partition. Returns false if the topic's name is ambiguous.</summary>
    protected bool TryCommit()
    {
        if (Choose() is not { } chosen)
        {
            return false;
        }

        var (topic, at) = chosen;
        var (offset, id, epoch, newest) = (Group.NextOffset(at), MemberId, Epoch, Group.NewestOwner(at));
        var request = new OffsetCommitRequest
        {
            GroupId = Group.Name,
            GenerationIdOrMemberEpoch = epoch,
            MemberId = id,
            GroupInstanceId = Instance,
            Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = at.Partition, CommittedOffset = offset }] }],
        };
        Ask<OffsetCommitResponse>(request, 9, reply =>
        {
            var error = reply.Topics[0].Partitions[0].ErrorCode;
            if (error == ErrorCode.UnknownTopicOrPartition)
            {
                Invariant.ExpectedErrors.Require(World.MayBeGone(topic), $"{Name}: {error} for {topic.Name}, which exists");
            }
            else if (Heed(error, $"a commit of {offset} for {topic.Name}-{at.Partition}") && !topic.IsDeleteAsked)
            {
                World.Shadows.CheckCommitted(Group.Name, topic.Name, at.Partition, offset);
                Group.Committed(at, offset, id, epoch, newest);
                World.Acknowledged++;
            }
        });
        return true;
    }

    /// <summary>Fetches the committed offset of an owned partition. Returns false if the topic's name is ambiguous.</summary>
    protected bool TryFetch()
    {
        if (Choose() is not { } chosen)
        {
            return false;
        }

        var (topic, at) = chosen;
        var atLeast = Group.AtLeast(at);
        var request = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = Group.Name, MemberEpoch = -1, Topics = [new() { Name = topic.Name, PartitionIndexes = [at.Partition] }],
                },
            ],
        };
        Ask<OffsetFetchResponse>(request, 9, reply =>
        {
            if (Heed(reply.Groups[0].ErrorCode, "fetching offsets") && !topic.IsDeleteAsked)
            {
                Group.Fetched(at, reply.Groups[0].Topics[0].Partitions[0].CommittedOffset, atLeast);
            }
        });
        return true;
    }

    // Offsets are committed by topic name, so topics with a reused name are skipped.
    private (TopicModel Topic, (Uuid Topic, int Partition) At)? Choose()
    {
        var at = Owned.OrderBy(each => each.Partition).ElementAt(Random.Next(Owned.Count));
        return World.Topics.Find(topic => topic.Id == at.Topic) is { NeedsId: false } topic ? (topic, at) : null;
    }
}
