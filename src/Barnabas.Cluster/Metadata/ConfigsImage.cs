using Barnabas.Base;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Metadata;

/// <summary>The types of configuration resources, numbered as in Kafka.</summary>
public enum ConfigKind : sbyte
{
    Unknown = 0,
    Topic = 2,
    Broker = 4,

    /// <summary>A broker's log levels. Never stored.</summary>
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// <summary>A configuration resource. A broker resource is named by the broker ID, or is empty for the cluster-wide default.</summary>
public sealed record ConfigResource(ConfigKind Kind, string Name)
{
    /// <summary>The default configuration of all brokers.</summary>
    public static readonly ConfigResource ClusterDefault = new(ConfigKind.Broker, "");

    internal string Key => (char)Kind + Name;
}

/// <summary>The dynamic configuration of one resource, in ordinal key order. Immutable.</summary>
public sealed record ConfigImage(ConfigResource Resource, PersistentMap<string, string> Values);

/// <summary>The dynamic configuration of all resources. Immutable; any thread may read it.</summary>
public sealed class ConfigsImage
{
    public static readonly ConfigsImage Empty = new(
        PersistentMap<string, ConfigImage>.Empty(StringComparer.Ordinal),
        ScheduleIndex.Empty,
        TopicSettingBackups.Empty,
        syncRequests: 0
    );

    private static readonly PersistentMap<string, string> NoValues = PersistentMap<string, string>.Empty(StringComparer.Ordinal);
    private readonly PersistentMap<string, ConfigImage> _byResource;
    private readonly int _syncRequests;

    private ConfigsImage(
        PersistentMap<string, ConfigImage> byResource,
        ScheduleIndex schedules,
        TopicSettingBackups backups,
        int syncRequests
    )
    {
        _syncRequests = syncRequests;
        _byResource = byResource;
        Schedules = schedules;
        Backups = backups;
    }

    /// <summary>The schedule topics, indexed by the topics that they write to.</summary>
    public ScheduleIndex Schedules { get; }

    /// <summary>The backups of topic settings. They are not among the values of <see cref="ConfigResource.ClusterDefault"/>.</summary>
    public TopicSettingBackups Backups { get; }

    /// <summary>Whether the setting of any topic or broker requests a sync before every acknowledgment.</summary>
    public bool RequestsSyncs => _syncRequests > 0;

    /// <summary>All resources that have dynamic configuration, ordered by type and name.</summary>
    public IEnumerable<ConfigImage> All => _byResource.Values;

    /// <summary>Returns the resource's dynamic configuration, which may be empty.</summary>
    public PersistentMap<string, string> GetValues(ConfigResource resource) => _byResource.Find(resource.Key)?.Values ?? NoValues;

    /// <summary>Returns the dynamic value of a key, or null.</summary>
    public string? Find(ConfigResource resource, string key) => GetValues(resource).Find(key);

    /// <summary>Returns the name of a topic's target, or null if the topic is not a schedule topic.</summary>
    public string? FindScheduleTarget(string topic) =>
        Find(new ConfigResource(ConfigKind.Topic, topic), ScheduleSettings.TargetKey)?.Trim();

    /// <summary>Returns the settings of a topic that is or was a mirror topic, or null.</summary>
    public MirrorTopicSettings? FindMirrorTopic(string topic) =>
        MirrorTopicSettings.Read(GetValues(new ConfigResource(ConfigKind.Topic, topic)).Find);

    /// <summary>Returns the topics that are or were mirror topics, in ordinal order.</summary>
    public IEnumerable<(string Topic, MirrorTopicSettings Settings)> GetMirrorTopics()
    {
        foreach (var config in All)
        {
            if (config.Resource.Kind == ConfigKind.Topic && MirrorTopicSettings.Read(config.Values.Find) is { } settings)
            {
                yield return (config.Resource.Name, settings);
            }
        }
    }

    /// <summary>
    /// Returns the resources whose configuration differs in <paramref name="after"/>, and the topics that depend on those: the ones that
    /// became or ceased to be a target, and the schedule topics of a changed target, whose record policy they apply.
    /// </summary>
    internal IReadOnlyCollection<ConfigResource> ChangesTo(ConfigsImage after) =>
        [
            .. _byResource
                .ChangesTo(after._byResource)
                .Select(change => (change.After ?? change.Before)!.Resource)
                .SelectMany(resource =>
                    (resource.Kind == ConfigKind.Topic ? after.Schedules.WithTarget(resource.Name) : [])
                        .Select(schedule => new ConfigResource(ConfigKind.Topic, schedule))
                        .Prepend(resource)
                )
                .Union(Schedules.GetChangedTargets(after.Schedules).Select(target => new ConfigResource(ConfigKind.Topic, target))),
        ];

    internal ConfigsImage With(ConfigResource resource, string key, string? value) =>
        With(resource, value is null ? GetValues(resource).Remove(key) : GetValues(resource).Set(key, value));

    /// <summary>
    /// Changes a backup. The topic's setting follows its backup, which restores a setting that a Kafka snapshot lacks. A setting that
    /// differs from its backup stays, because an older release changes only the topic key.
    /// </summary>
    /// <param name="topicId">The topic's ID.</param>
    /// <param name="topic">The topic's name, or null if the topic was deleted.</param>
    /// <param name="key">The topic key.</param>
    /// <param name="value">The new value, or null to delete the backup.</param>
    internal ConfigsImage WithBackup(Uuid topicId, string? topic, string key, string? value)
    {
        var resource = topic is null ? null : new ConfigResource(ConfigKind.Topic, topic);
        var configs = resource is not null && Find(resource, key) == Backups.Find(topicId, key) ? With(resource, key, value) : this;
        return new ConfigsImage(configs._byResource, configs.Schedules, Backups.With(topicId, key, value), configs._syncRequests);
    }

    internal ConfigsImage Without(ConfigResource resource) => With(resource, NoValues);

    private ConfigsImage With(ConfigResource resource, PersistentMap<string, string> values) =>
        new(
            values.Count == 0 ? _byResource.Remove(resource.Key) : _byResource.Set(resource.Key, new ConfigImage(resource, values)),
            resource.Kind == ConfigKind.Topic ? Schedules.With(resource.Name, GetValues(resource), values) : Schedules,
            Backups,
            _syncRequests - CountSyncRequest(GetValues(resource)) + CountSyncRequest(values)
        );

    private static int CountSyncRequest(PersistentMap<string, string> values) =>
        (bool.TryParse(values.Find("barnabas.flush.on.ack"), out var syncs) && syncs)
        || (values.Find("flush.messages") ?? values.Find("log.flush.interval.messages"))?.Trim() == "1"
            ? 1
            : 0;
}
