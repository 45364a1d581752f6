using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

using ReadGroups = List<(OffsetSynchronizer Offsets, List<GroupPositions> Groups)>;

/// <summary>Copies what the source's groups need to continue in this cluster. Owned by the mirrors' loop.</summary>
internal sealed class GroupSynchronizer(TargetCluster local)
{
    private readonly SourceRotation _rotation = new();
    private readonly OffsetSynchronizer[] _offsets = [new(new CommittedOffsetStore(local)), new(new ShareOffsetStore(local))];
    private readonly GroupConfigSynchronizer _configs = new();
    private List<string> _listed = [];
    private bool _hasLocalGroups;

    /// <summary>The source's groups of the last round, and those whose offsets were copied.</summary>
    public IEnumerable<string> Groups => _listed.Union(_offsets.SelectMany(offsets => offsets.Groups));

    /// <summary>Returns the groups that read a topic in the source, and may lack one of its offsets in this cluster.</summary>
    public IEnumerable<string> FindUncopied(MirrorTopic topic) => _offsets.SelectMany(offsets => offsets.FindUncopied(topic));

    /// <summary>
    /// Copies the configuration of the groups of topics that are about to be created. If their records came first, a forced promotion could
    /// leave a share group with the defaults, which skip its backlog and deliver aborted records.
    /// </summary>
    /// <param name="context">The synchronization, in which errors are recorded.</param>
    /// <param name="metadata">The source's metadata.</param>
    /// <param name="address">A source broker that responds.</param>
    /// <param name="topics">The names of the topics.</param>
    /// <returns>False if the creation must wait for a retry. An unavailable coordinator does not cause that.</returns>
    public async Procedure<bool> PrepareAsync(SyncContext context, MetadataResponse metadata, HostAndPort address, HashSet<string> topics)
    {
        if (!context.Config.SynchronizesGroups || topics.Count == 0)
        {
            return true;
        }

        await InheritLocalGroupsAsync();
        var (listed, read) = await ReadAsync(context, metadata, address, topics);
        var errorCount = context.Result.ErrorCount;
        await _configs.RunAsync(context, address, listed, Classify(read, topics));
        return context.Result.ErrorCount == errorCount;
    }

    /// <summary>Copies the offsets of some topics, and the configuration of their groups. Errors are recorded in the context.</summary>
    public async Procedure RunAsync(SyncContext context, List<MirrorTopic> topics)
    {
        if (!context.Config.SynchronizesGroups)
        {
            return;
        }

        await InheritLocalGroupsAsync();
        if (topics.Count == 0)
        {
            return;
        }

        var (metadata, address, error) = await context.Source.GetMetadataAsync(topics.Select(topic => topic.Name), _rotation, local.Loop);
        context.Result.AddError(error);
        if (metadata is not null)
        {
            await CopyAsync(context, metadata, address!, topics);
        }
    }

    private static Dictionary<string, bool> Classify(ReadGroups read, ICollection<string> topics) =>
        read.SelectMany(kind => kind.Groups)
            .Where(group => group.Positions.Count > 0)
            .GroupBy(group => group.Group)
            .ToDictionary(group => group.Key, group => group.Any(positions => positions.Reads(topics)));

    private async Procedure InheritLocalGroupsAsync()
    {
        if (!_hasLocalGroups)
        {
            var (groups, isComplete) = await local.ListGroupsAsync();
            _hasLocalGroups |= isComplete;
            Array.ForEach(_offsets, offsets => offsets.Inherit(groups, isComplete));
        }
    }

    private async Procedure CopyAsync(SyncContext context, MetadataResponse metadata, HostAndPort address, List<MirrorTopic> topics)
    {
        // Offsets are stored by topic name, so those of a recreated topic must not be copied.
        var ids = metadata.Topics.Select(topic => topic.TopicId).ToHashSet();
        var confirmed = topics.Where(topic => ids.Contains(topic.Settings.SourceTopicId)).ToDictionary(topic => topic.Name);
        if (topics.Find(topic => topic.Settings.State == MirrorState.Promoting && !confirmed.ContainsKey(topic.Name)) is { } missing)
        {
            context.Result.AddError($"the source does not have the topic '{missing.Name}'");
        }

        var (listed, read) = await ReadAsync(context, metadata, address, confirmed.Keys);

        // A local coordinator that does not respond must not delay the configurations, which need only the controller.
        await Procedure.WhenAll(
            _configs.RunAsync(context, address, listed, Classify(read, confirmed.Keys)),
            Procedure.ForEach(read, kind => kind.Offsets.CopyAsync(context, kind.Groups, confirmed))
        );
    }

    private async Procedure<(List<ListGroupsResponse.ListedGroup> Listed, ReadGroups Read)> ReadAsync(
        SyncContext context,
        MetadataResponse metadata,
        HostAndPort address,
        ICollection<string> topics
    )
    {
        var listed = await SourceGroups.ListAsync(context, metadata);
        _listed = listed.ConvertAll(group => group.GroupId);
        var read = new ReadGroups();
        await Procedure.ForEach(_offsets, async offsets => read.Add((offsets, await offsets.ReadAsync(context, address, listed, topics))));
        return (listed, read);
    }
}
