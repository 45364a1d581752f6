using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>
/// A member of either protocol that owns partitions, and commits and fetches their offsets. Owned by the simulator's thread.
/// </summary>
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
    protected HashSet<(Uuid Topic, int Partition)>? Target { get; private set; }

    /// <inheritdoc/>
    protected override string Identity => $"as {MemberId} in epoch {Epoch}";

    /// <summary>Applies an assignment. New partitions are owned immediately, and revoked ones are released later.</summary>
    protected void ApplyAssignment(IEnumerable<(Uuid Topic, int Partition)> assigned)
    {
        Target = [.. assigned];
        Owned.UnionWith(Target);
        World.Acknowledged++;
    }

    /// <summary>Releases the partitions that are not in the latest assignment.</summary>
    protected void Revoke()
    {
        if (Target is not null)
        {
            Owned.Clear();
            Owned.UnionWith(Target);
            Target = null;
        }
    }

    /// <summary>Releases all partitions.</summary>
    protected void LoseAll()
    {
        Owned.Clear();
        Target = null;
    }

    /// <summary>Discards the membership.</summary>
    protected virtual void Reset()
    {
        Epoch = 0;
        LoseAll();
    }

    /// <summary>Returns the names of a random subset of the topics.</summary>
    protected List<string> ChooseTopics(double chance) =>
        [
            .. World
                .Topics.Where(topic => topic is { NeedsId: false, IsDeleteRequested: false } && Random.Chance(chance))
                .Select(topic => topic.Name),
        ];

    /// <summary>Commits an offset of an owned partition. Returns false if the topic's name is ambiguous.</summary>
    protected bool TryCommit()
    {
        if (Choose() is not { } chosen)
        {
            return false;
        }

        var (topic, owned) = chosen;
        var (offset, id, epoch, latestOwner) = (Group.NextOffset(owned), MemberId, Epoch, Group.GetLatestOwner(owned));
        var request = new OffsetCommitRequest
        {
            GroupId = Group.Name,
            GenerationIdOrMemberEpoch = epoch,
            MemberId = id,
            GroupInstanceId = Instance,
            Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = owned.Partition, CommittedOffset = offset }] }],
        };
        SendRequest<OffsetCommitResponse>(request, 9, reply =>
        {
            var error = reply.Topics[0].Partitions[0].ErrorCode;
            if (error == ErrorCode.UnknownTopicOrPartition)
            {
                Invariant.ExpectedErrors.Require(World.MayBeMissing(topic), $"{Name}: {error} for {topic.Name}, which exists");
            }
            else if (HandleError(error, $"a commit of {offset} for {topic.Name}-{owned.Partition}") && !topic.IsDeleteRequested)
            {
                World.Shadows.CheckCommitted(Group.Name, topic.Name, owned.Partition, offset);
                Group.OnCommitted(owned, offset, id, epoch, latestOwner);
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

        var (topic, owned) = chosen;
        var lowerBound = Group.GetLowerBound(owned);
        var request = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = Group.Name,
                    MemberEpoch = -1,
                    Topics = [new() { Name = topic.Name, PartitionIndexes = [owned.Partition] }],
                },
            ],
        };
        SendRequest<OffsetFetchResponse>(request, 9, reply =>
        {
            if (HandleError(reply.Groups[0].ErrorCode, "fetching offsets") && !topic.IsDeleteRequested)
            {
                Group.OnFetched(owned, reply.Groups[0].Topics[0].Partitions[0].CommittedOffset, lowerBound);
            }
        });
        return true;
    }

    // Offsets are committed by topic name, so topics with a reused name are skipped.
    private (TopicModel Topic, (Uuid Topic, int Partition) At)? Choose()
    {
        var owned = Owned.OrderBy(each => each.Partition).ElementAt(Random.Next(Owned.Count));
        return World.Topics.Find(topic => topic.Id == owned.Topic) is { NeedsId: false } topic ? (topic, owned) : null;
    }
}
