using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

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

    /// <summary>Copies the offsets of some topics, and the configuration of their groups. Errors are recorded in the context.</summary>
    public void Run(SyncContext context, List<MirrorTopic> topics, Action done)
    {
        if (!context.Config.SynchronizesGroups)
        {
            done();
            return;
        }

        InheritLocalGroups(topics.Count == 0 ? done : () => context.Source.GetMetadata(
            topics.Select(topic => topic.Name), _rotation, local.Loop, (metadata, address, error) =>
            {
                context.Result.AddError(error);
                if (metadata is null)
                {
                    done();
                    return;
                }

                Copy(context, metadata, address!, topics, done);
            }));
    }

    private void InheritLocalGroups(Action done)
    {
        if (_hasLocalGroups)
        {
            done();
            return;
        }

        local.ListGroups((groups, isComplete) =>
        {
            _hasLocalGroups |= isComplete;
            Array.ForEach(_offsets, offsets => offsets.Inherit(groups, isComplete));
            done();
        });
    }

    private void Copy(SyncContext context, MetadataResponse metadata, HostAndPort address, List<MirrorTopic> topics, Action done)
    {
        // Offsets are stored by topic name, so those of a recreated topic must not be copied.
        var ids = metadata.Topics.Select(topic => topic.TopicId).ToHashSet();
        var confirmed = topics.Where(topic => ids.Contains(topic.Settings.SourceTopicId)).ToDictionary(topic => topic.Name);
        if (topics.Find(topic => topic.Settings.State == MirrorState.Promoting && !confirmed.ContainsKey(topic.Name)) is { } missing)
        {
            context.Result.AddError($"the source does not have the topic '{missing.Name}'");
        }

        var readers = new HashSet<string>(StringComparer.Ordinal);
        SourceGroups.List(context, metadata, listed => SyncContext.ForEach(
            _offsets,
            (offsets, next) => offsets.Run(context, address, listed, confirmed, found =>
            {
                readers.UnionWith(found);
                next();
            }),
            () =>
            {
                _listed = listed.ConvertAll(group => group.GroupId);
                _configs.Run(context, address, listed, readers, done);
            }));
    }
}
