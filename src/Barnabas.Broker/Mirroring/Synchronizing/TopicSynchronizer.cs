using Barnabas.Base;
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
    /// Runs one round. <paramref name="done"/> receives the source broker that responded, or null, and the mirroring topics that the source
    /// still has.
    /// </summary>
    public void Run(SyncContext context, GroupSynchronizer groups, Action<HostAndPort?, List<MirrorTopic>> done) =>
        context.Source.GetMetadata(null, _rotation, context.Local.Loop, (metadata, address, error) =>
        {
            context.Result.AddError(error);
            context.Result.IsIncomplete = !context.IsActive();
            if (metadata is null || !context.IsActive())
            {
                done(null, []);
            }
            else if (context.Config.ClusterId is null)
            {
                StoreClusterId(context, metadata.ClusterId!, () => done(null, []));
            }
            else
            {
                Compare(context, groups, metadata, address!, done);
            }
        });

    // The change of the mirror's settings starts the next round.
    private static void StoreClusterId(SyncContext context, string clusterId, Action done)
    {
        context.Result.IsIncomplete = true;
        context.Local.SetConfigs(
            ConfigResource.ClusterDefault,
            [new(MirrorKeys.GetBrokerKey(context.Config.Name, MirrorKeys.ClusterId), clusterId)],
            error =>
            {
                context.Result.AddError("cannot store the source's cluster ID", error);
                context.Result.IsIncomplete = error.IsNone;
                done();
            }
        );
    }

    private void Compare(
        SyncContext context,
        GroupSynchronizer groups,
        MetadataResponse metadata,
        HostAndPort address,
        Action<HostAndPort?, List<MirrorTopic>> done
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
        var admitted = new List<(SourceTopic Source, Settings Settings)>();
        CheckMissing(context, address, topics.FindAll(topic => !byName.ContainsKey(topic.Name)), () =>
            ReadSettings(context, address, existing, Update, () =>
                ReadSettings(context, address, added, Admit, () => Create(() => done(isExpectedCluster ? address : null, confirmed)))
            )
        );

        void Admit(SourceTopic source, Settings settings, Action applied)
        {
            // After a failback, a topic that is deleted here would otherwise return from its own mirror.
            if (MirrorsThisCluster(context, settings))
            {
                context.Result.AddNote(source.Name!, "not mirrored, because the source topic is a mirror of this cluster");
            }
            else
            {
                admitted.Add((source, settings));
            }

            applied();
        }

        // The groups of a topic that is left out must not replace the configuration of local groups.
        void Create(Action created) =>
            groups.Prepare(context, metadata, address, [.. admitted.Select(each => each.Source.Name!)], isPrepared =>
                SyncContext.ForEach(
                    isPrepared && context.IsActive() ? admitted : [],
                    (each, next) => TopicUpdates.Create(context, each.Source, each.Settings, next),
                    created
                )
            );

        void Update(SourceTopic source, Settings settings, Action applied)
        {
            if (byName.TryGetValue(source.Name!, out var topic))
            {
                NoteIfOnlySourceIsTiered(context, topic.Name, settings);
                TopicUpdates.Update(context, topic, source, settings, applied);
                return;
            }

            NoteIfWritable(context, source, settings);
            applied();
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
    private void CheckMissing(SyncContext context, HostAndPort address, List<MirrorTopic> missing, Action done)
    {
        var before = _missing;
        _missing = [];
        if (missing.Count == 0)
        {
            done();
            return;
        }

        var request = new MetadataRequest
        {
            Topics = missing.ConvertAll(topic => new MetadataRequest.MetadataRequestTopic { Name = topic.Name }),
            AllowAutoTopicCreation = false,
        };
        context.Source.Send<MetadataResponse>(address, request, context.Local.Loop, (response, error) =>
        {
            context.Result.AddError(error);
            SyncContext.ForEach(
                response is null ? [] : missing,
                (topic, next) =>
                {
                    if (FindFailure(topic, response!) is not { } reason)
                    {
                        next();
                        return;
                    }

                    var (rounds, brokers) = before.GetValueOrDefault(topic.Image.Id, (0, []));
                    brokers.UnionWith(SourceCluster.IsAdvertised(response!, address) ? [address] : []);
                    _missing[topic.Image.Id] = (++rounds, brokers);
                    if (rounds < RoundsBeforeFailure)
                    {
                        context.Result.IsIncomplete = true;
                        next();
                    }
                    else if (brokers.Count > 1 || response!.Brokers.Count == 1 || response.ClusterId != topic.Settings.SourceClusterId)
                    {
                        context.Result.IsIncomplete = true;
                        context.Fail(topic, reason, next);
                    }
                    else
                    {
                        context.Result.AddNote(
                            topic.Name,
                            $"{address} reports that {reason}, but no other broker of the source confirms that"
                        );
                        next();
                    }
                },
                done
            );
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

    private static void ReadSettings(
        SyncContext context,
        HostAndPort address,
        IEnumerable<SourceTopic> sources,
        Action<SourceTopic, Settings, Action> apply,
        Action done
    ) => SyncContext.ForEach(sources.Chunk(TopicsPerRequest), (chunk, next) => RequestSettings(context, address, chunk, apply, next), done);

    private static void RequestSettings(
        SyncContext context,
        HostAndPort address,
        SourceTopic[] sources,
        Action<SourceTopic, Settings, Action> apply,
        Action done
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
        context.Source.Send<DescribeConfigsResponse>(address, request, context.Local.Loop, (response, error) =>
        {
            context.Result.AddError(error);
            SyncContext.ForEach(
                response is null || !context.IsActive() ? [] : sources,
                (source, next) =>
                {
                    var result = response!.Results.Find(result => result.ResourceName == source.Name);
                    if (result?.ErrorCode == ErrorCode.None)
                    {
                        apply(
                            source,
                            result.Configs.DistinctBy(config => config.Name).ToDictionary(config => config.Name, config => config.Value),
                            next
                        );
                        return;
                    }

                    if (result?.ErrorCode == ErrorCode.TopicAuthorizationFailed)
                    {
                        context.Result.AddNote(
                            source.Name!,
                            "the mirror's principal needs the DescribeConfigs permission on the source topic"
                        );
                    }
                    else
                    {
                        context.Result.AddError(
                            $"cannot read the settings of the source topic '{source.Name}': "
                                + (result?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition).ProtocolName()
                        );
                    }

                    next();
                },
                done
            );
        });
    }
}
