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
    /// <param name="done">Receives false if the creation must wait for a retry. An unavailable coordinator does not cause that.</param>
    public void Prepare(SyncContext context, MetadataResponse metadata, HostAndPort address, HashSet<string> topics, Action<bool> done)
    {
        if (!context.Config.SynchronizesGroups || topics.Count == 0)
        {
            done(true);
            return;
        }

        InheritLocalGroups(() => Read(context, metadata, address, topics, (listed, read) =>
            {
                var errorCount = context.Result.ErrorCount;
                _configs.Run(context, address, listed, Classify(read, topics), () => done(context.Result.ErrorCount == errorCount));
            }));
    }

    /// <summary>Copies the offsets of some topics, and the configuration of their groups. Errors are recorded in the context.</summary>
    public void Run(SyncContext context, List<MirrorTopic> topics, Action done)
    {
        if (!context.Config.SynchronizesGroups)
        {
            done();
            return;
        }

        InheritLocalGroups(
            topics.Count == 0
                ? done
                : () => context.Source.GetMetadata(topics.Select(topic => topic.Name), _rotation, local.Loop, (metadata, address, error) =>
                    {
                        context.Result.AddError(error);
                        if (metadata is null)
                        {
                            done();
                            return;
                        }

                        Copy(context, metadata, address!, topics, done);
                    })
        );
    }

    private static Dictionary<string, bool> Classify(ReadGroups read, ICollection<string> topics) =>
        read.SelectMany(kind => kind.Groups)
            .Where(group => group.Positions.Count > 0)
            .GroupBy(group => group.Group)
            .ToDictionary(group => group.Key, group => group.Any(positions => positions.Reads(topics)));

    private void InheritLocalGroups(Action done)
    {
        if (_hasLocalGroups)
        {
            done();
            return;
        }

        local.ListGroups(
            (groups, isComplete) =>
            {
                _hasLocalGroups |= isComplete;
                Array.ForEach(_offsets, offsets => offsets.Inherit(groups, isComplete));
                done();
            }
        );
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

        // A local coordinator that does not respond must not delay the configurations, which need only the controller.
        Read(context, metadata, address, confirmed.Keys, (listed, read) =>
            AsyncSteps.RunConcurrently(
                [
                    next => _configs.Run(context, address, listed, Classify(read, confirmed.Keys), next),
                    next => SyncContext.ForEach(read, (kind, copied) => kind.Offsets.Copy(context, kind.Groups, confirmed, copied), next),
                ],
                done
            )
        );
    }

    private void Read(
        SyncContext context,
        MetadataResponse metadata,
        HostAndPort address,
        ICollection<string> topics,
        Action<List<ListGroupsResponse.ListedGroup>, ReadGroups> done
    ) => SourceGroups.List(context, metadata, listed =>
        {
            _listed = listed.ConvertAll(group => group.GroupId);
            var read = new ReadGroups();
            SyncContext.ForEach(_offsets, (offsets, next) => offsets.Read(context, address, listed, topics, groups =>
                    {
                        read.Add((offsets, groups));
                        next();
                    }), () => done(listed, read));
        });
}
