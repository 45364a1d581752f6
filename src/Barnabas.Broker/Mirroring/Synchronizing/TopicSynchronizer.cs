using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Broker.Mirroring.Synchronizing.Groups;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

using Settings = Dictionary<string, string?>;
using SourceTopic = MetadataResponse.MetadataResponseTopic;

/// <summary>
/// Compares a mirror's topics with the source: finds the topics to create and to update, and fails those that the source no longer has.
/// Owned by the mirrors' loop.
/// </summary>
internal sealed class TopicSynchronizer
{
    /// <summary>Each round takes the metadata from another source broker, so a single outdated broker cannot fail a topic.</summary>
    private const int RoundsBeforeFailure = 3;

    private const int TopicsPerRequest = 100;

    private readonly SourceRotation _rotation = new();

    // The consecutive rounds in which each topic was missing, and the brokers that reported that.
    private Dictionary<Uuid, (int Rounds, HashSet<HostAndPort> Brokers)> _missing = [];

    /// <summary>
    /// Runs one round. Returns the source broker that responded, or null, and the mirroring topics that the source still has.
    /// </summary>
    public async Procedure<(HostAndPort? Address, List<MirrorTopic> Confirmed)> RunAsync(SyncContext context, GroupSynchronizer groups)
    {
        var (metadata, address, error) = await context.Source.GetMetadataAsync(null, _rotation, context.Local.Loop);
        context.Result.AddError(error);
        if (metadata is null || !context.IsActive())
        {
            return (null, []);
        }

        if (context.Config.ClusterId is null)
        {
            await StoreClusterIdAsync(context, metadata.ClusterId!);
            return (null, []);
        }

        return await CompareAsync(context, groups, metadata, address!);
    }

    // The change of the mirror's settings starts the next round.
    private static async Procedure StoreClusterIdAsync(SyncContext context, string clusterId)
    {
        var key = MirrorKeys.GetBrokerKey(context.Config.Name, MirrorKeys.ClusterId);
        var error = await context.Local.SetConfigsAsync(ConfigResource.ClusterDefault, [new(key, clusterId)]);
        context.Result.AddError("cannot store the source's cluster ID", error);
        context.Result.IsIncomplete = error.IsNone;
    }

    private async Procedure<(HostAndPort?, List<MirrorTopic>)> CompareAsync(
        SyncContext context,
        GroupSynchronizer groups,
        MetadataResponse metadata,
        HostAndPort address
    )
    {
        var isExpectedCluster = metadata.ClusterId == context.Config.ClusterId;
        if (!isExpectedCluster)
        {
            context.Source.ForgetBrokers();
            context.Result.AddError($"{address} belongs to the cluster {metadata.ClusterId}, but the source is {context.Config.ClusterId}");
        }

        var sources = metadata
            .Topics.Where(topic => topic is { ErrorCode: ErrorCode.None, Name: not null })
            .DistinctBy(topic => topic.Name)
            .ToDictionary(topic => topic.Name!);
        var topics = MirrorTopic
            .FindAll(context.Local.Image, context.Config.Name)
            .FindAll(topic => topic.Settings.State == MirrorState.Mirroring);
        var confirmed = topics.FindAll(topic =>
            topic.Settings.SourceClusterId == metadata.ClusterId
            && topic.Settings.SourceTopicId == sources.GetValueOrDefault(topic.Name)?.TopicId
            && topic.Image.Partitions.Length <= sources[topic.Name].Partitions.Count
        );
        var byName = confirmed.ToDictionary(topic => topic.Name);
        var matching = FindMatching(context.Config, sources.Values);
        context.Result.SourceClusterId = metadata.ClusterId!;
        context.Result.SourceTopics = matching.ConvertAll(topic => topic.Name!);
        var promoted = matching
            .Where(source =>
                context.Local.Image.Configs.FindMirrorTopic(source.Name!) is { IsReadOnly: false } found
                && found.Mirror == context.Config.Name
            )
            .ToHashSet();
        var existing = isExpectedCluster ? confirmed.Select(topic => sources[topic.Name]).Concat(promoted) : [];
        var added = isExpectedCluster ? FindNew(context, matching) : [];
        await CheckMissingAsync(context, address, topics.FindAll(topic => !byName.ContainsKey(topic.Name)));
        await Procedure.ForEach(existing.Chunk(TopicsPerRequest), chunk => UpdateAsync(context, address, chunk, byName));
        await CreateAsync(context, groups, metadata, address, added);
        return (isExpectedCluster ? address : null, confirmed);
    }

    private static async Procedure UpdateAsync(
        SyncContext context,
        HostAndPort address,
        SourceTopic[] sources,
        Dictionary<string, MirrorTopic> mirroring
    ) => await Procedure.ForEach(await ReadSettingsAsync(context, address, sources), async each =>
        {
            if (mirroring.TryGetValue(each.Source.Name!, out var topic))
            {
                NoteIfOnlySourceIsTiered(context, topic.Name, each.Settings);
                await TopicUpdates.UpdateAsync(context, topic, each.Source, each.Settings);
            }
            else
            {
                NoteIfWritable(context, each.Source, each.Settings);
            }
        });

    private static async Procedure CreateAsync(
        SyncContext context,
        GroupSynchronizer groups,
        MetadataResponse metadata,
        HostAndPort address,
        List<SourceTopic> added
    )
    {
        var admitted = new List<(SourceTopic Source, Settings Settings)>();
        await Procedure.ForEach(added.Chunk(TopicsPerRequest), async chunk =>
            admitted.AddRange(await ReadSettingsAsync(context, address, chunk))
        );

        // After a failback, a topic that is deleted here would otherwise return from its own mirror.
        foreach (var each in admitted.FindAll(each => MirrorsThisCluster(context, each.Settings)))
        {
            context.Result.AddNote(each.Source.Name!, "not mirrored, because the source topic is a mirror of this cluster");
            admitted.Remove(each);
        }

        // The groups of a topic that is left out must not replace the configuration of local groups.
        if (await groups.PrepareAsync(context, metadata, address, [.. admitted.Select(each => each.Source.Name!)]) && context.IsActive())
        {
            await Procedure.ForEach(admitted, each => TopicUpdates.CreateAsync(context, each.Source, each.Settings));
        }
    }

    private static bool MirrorsThisCluster(SyncContext context, Settings settings) =>
        MirrorTopicSettings.ParseSource(settings.GetValueOrDefault(MirrorTopicSettings.SourceKey))?.ClusterId == context.Local.ClusterId
        && MirrorTopicSettings.ParseState(settings.GetValueOrDefault(MirrorTopicSettings.StateKey)) != MirrorState.Promoted;

    private static void NoteIfOnlySourceIsTiered(SyncContext context, string topic, Settings settings)
    {
        if (TopicFlags.IsTrue(settings.GetValueOrDefault(TieredTopics.EnableKey)) && !TieredTopics.IsTiered(context.Local.Image, topic))
        {
            // A note about the topic would prevent its promotion.
            context.Result.AddNote(
                "",
                $"topic {topic} is tiered only on the source, so it may fill this cluster's disks; give all brokers a store, "
                    + $"and set {TieredTopics.EnableKey}=true and local.retention.ms on the topic"
            );
        }
    }

    private static void NoteIfWritable(SyncContext context, SourceTopic source, Settings settings)
    {
        if (MirrorTopicSettings.ParseState(settings.GetValueOrDefault(MirrorTopicSettings.StateKey)) is null or MirrorState.Promoted)
        {
            context.Result.AddNote(source.Name!, "the source's topic is writable too, and neither cluster mirrors the other");
        }
    }

    private static List<SourceTopic> FindMatching(MirrorConfig config, IEnumerable<SourceTopic> sources)
    {
        var isIncluded = config.CreateMatcher(MirrorKeys.Topics);
        var isExcluded = config.CreateMatcher(MirrorKeys.Exclude);
        return
        [
            .. sources.Where(source =>
                !source.IsInternal
                && !TopicNames.HoldsBrokerState(source.Name!)
                && source.Name != TopicNames.ClusterMetadata
                && isIncluded(source.Name!)
                && !isExcluded(source.Name!)
            ),
        ];
    }

    private static List<SourceTopic> FindNew(SyncContext context, List<SourceTopic> matching)
    {
        var image = context.Local.Image;
        var found = new List<SourceTopic>();
        foreach (var source in matching)
        {
            if (source.TopicId == Uuid.Zero)
            {
                context.Result.AddNote(source.Name!, "not mirrored, because the source topic has no topic ID");
            }
            else if (image.Topics.Find(source.Name!) is null)
            {
                found.Add(source);
            }
            else if (image.Configs.FindMirrorTopic(source.Name!)?.Mirror != context.Config.Name)
            {
                context.Result.AddNote(source.Name!, "not mirrored, because this cluster already has a topic with that name");
            }
        }

        return found;
    }

    // A list of all topics also omits those that the principal may not describe, so the missing ones are requested by name.
    private async Procedure CheckMissingAsync(SyncContext context, HostAndPort address, List<MirrorTopic> missing)
    {
        var before = _missing;
        _missing = [];
        if (missing.Count == 0)
        {
            return;
        }

        var request = new MetadataRequest
        {
            Topics = missing.ConvertAll(topic => new MetadataRequest.MetadataRequestTopic { Name = topic.Name }),
            AllowAutoTopicCreation = false,
        };
        if (await context.SendAsync<MetadataResponse>(address, request) is not { } response)
        {
            return;
        }

        await Procedure.ForEach(missing, async topic =>
        {
            if (FindFailure(topic, response) is not { } reason)
            {
                return;
            }

            var (rounds, brokers) = before.GetValueOrDefault(topic.Image.Id, (0, []));
            brokers.UnionWith(SourceCluster.IsAdvertised(response, address) ? [address] : []);
            _missing[topic.Image.Id] = (++rounds, brokers);
            if (rounds < RoundsBeforeFailure)
            {
                context.Result.IsIncomplete = true;
            }
            else if (brokers.Count > 1 || response.Brokers.Count == 1 || response.ClusterId != topic.Settings.SourceClusterId)
            {
                context.Result.IsIncomplete = true;
                await context.FailAsync(topic, reason);
            }
            else
            {
                context.Result.AddNote(topic.Name, $"{address} reports that {reason}, but no other broker of the source confirms that");
            }
        });
    }

    private static string? FindFailure(MirrorTopic topic, MetadataResponse response) =>
        response.ClusterId != topic.Settings.SourceClusterId
            ? $"the source is now the cluster {response.ClusterId} instead of {topic.Settings.SourceClusterId}"
            : response.Topics.Find(source => source.Name == topic.Name) switch
            {
                { ErrorCode: ErrorCode.UnknownTopicOrPartition } => "the source topic was deleted",
                { ErrorCode: ErrorCode.None } source when source.TopicId != topic.Settings.SourceTopicId =>
                    "the source topic was deleted and recreated",
                { ErrorCode: ErrorCode.None } source when source.Partitions.Count < topic.Image.Partitions.Length =>
                    $"this cluster's topic has {topic.Image.Partitions.Length} partitions, but the source's has {source.Partitions.Count}",
                _ => null,
            };

    // Omits the topics whose settings cannot be read.
    private static async Procedure<List<(SourceTopic Source, Settings Settings)>> ReadSettingsAsync(
        SyncContext context,
        HostAndPort address,
        SourceTopic[] sources
    )
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. sources.Select(source => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = (sbyte)ConfigKind.Topic,
                    ResourceName = source.Name!,
                    ConfigurationKeys =
                    [
                        .. CopiedSettings.Keys,
                        MirrorTopicSettings.SourceKey,
                        MirrorTopicSettings.StateKey,
                        .. CopiedTiering.Keys,
                    ],
                }),
            ],
        };
        if (await context.SendAsync<DescribeConfigsResponse>(address, request) is not { } response || !context.IsActive())
        {
            return [];
        }

        var found = new List<(SourceTopic, Settings)>();
        foreach (var source in sources)
        {
            var result = response.Results.Find(result => result.ResourceName == source.Name);
            if (result?.ErrorCode == ErrorCode.None)
            {
                found.Add(
                    (source, result.Configs.DistinctBy(config => config.Name).ToDictionary(config => config.Name, config => config.Value))
                );
            }
            else if (result?.ErrorCode == ErrorCode.TopicAuthorizationFailed)
            {
                context.Result.AddNote(source.Name!, "the mirror's principal needs the DescribeConfigs permission on the source topic");
            }
            else
            {
                context.Result.AddError(
                    $"cannot read the settings of the source topic '{source.Name}': "
                        + (result?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition).ProtocolName()
                );
            }
        }

        return found;
    }
}
