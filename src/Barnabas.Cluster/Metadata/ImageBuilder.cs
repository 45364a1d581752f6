using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>Applies metadata records to an image. Owned by one loop; any thread may read the images that it builds.</summary>
internal sealed class ImageBuilder
{
    private readonly Dictionary<Uuid, TopicBuilder> _open = [];
    private MetadataImage _image = MetadataImage.Empty;
    private MetadataImage? _beforeTransaction;

    /// <summary>Whether a metadata transaction is open. The image must not be visible until the transaction ends.</summary>
    public bool IsInTransaction => _beforeTransaction is not null;

    /// <summary>Resets the builder to an earlier or empty image.</summary>
    public void ResetTo(MetadataImage image)
    {
        _open.Clear();
        _image = image;
        _beforeTransaction = null;
    }

    /// <summary>Returns the image with all applied records.</summary>
    public MetadataImage Build(long endOffset, int epoch, long timestampMs)
    {
        CloseTopics();
        return _image = _image with { EndOffset = endOffset, Epoch = epoch, TimestampMs = timestampMs };
    }

    /// <summary>Applies one record.</summary>
    /// <exception cref="MalformedException">The record refers to something that does not exist, so the log is invalid.</exception>
    public void Apply(MetadataRecord record)
    {
        switch (record.Type)
        {
            case BeginTransactionRecord.RecordType:
                CloseTopics();
                _beforeTransaction = _image;
                break;
            case EndTransactionRecord.RecordType:
                _beforeTransaction = null;
                break;
            case AbortTransactionRecord.RecordType:
                _open.Clear();
                _image = _beforeTransaction ?? throw new MalformedException("the metadata log aborts a transaction that was never started");
                _beforeTransaction = null;
                break;
            case NoOpRecord.RecordType or ZkMigrationStateRecord.RecordType:
                break;
            default:
                if (!ApplyTopic(record.Message) && !ApplyNode(record.Message) && !ApplySecurity(record.Message))
                {
                    ApplyOther(record);
                }

                break;
        }
    }

    private bool ApplyTopic(IMessage message)
    {
        switch (message)
        {
            case TopicRecord topic:
                _open[topic.TopicId] = new TopicBuilder(topic.Name, topic.TopicId, []);
                return true;
            case PartitionRecord partition:
                Open(partition.TopicId).Set(partition.PartitionId, PartitionImage.From(partition));
                return true;
            case PartitionChangeRecord change:
                var changed = Open(change.TopicId);
                changed.Set(change.PartitionId, changed.Get(change.PartitionId).Apply(change));
                return true;
            case RemoveTopicRecord removed:
                CloseTopics();
                var topicImage = _image.Topics.Find(removed.TopicId) ?? throw Missing("topic", removed.TopicId);
                var resource = new ConfigResource(ConfigKind.Topic, topicImage.Name);
                _image = _image with { Topics = _image.Topics.Without(topicImage), Configs = _image.Configs.Without(resource) };
                return true;
            case ClearElrRecord clear:
                ClearElr(clear.TopicName);
                return true;
            default:
                return false;
        }
    }

    private bool ApplyNode(IMessage message)
    {
        switch (message)
        {
            case RegisterBrokerRecord broker:
                SetBroker(BrokerImage.From(broker));
                return true;
            case UnregisterBrokerRecord broker:
                _image = _image with { Brokers = _image.Brokers.Remove(FindBroker(broker.BrokerId, broker.BrokerEpoch).Id) };
                return true;
            case BrokerRegistrationChangeRecord change:
                SetBroker(FindBroker(change.BrokerId, change.BrokerEpoch).Apply(change));
                return true;
            case FenceBrokerRecord fence:
                SetBroker(FindBroker(fence.Id, fence.Epoch) with { IsFenced = true });
                return true;
            case UnfenceBrokerRecord unfence:
                SetBroker(FindBroker(unfence.Id, unfence.Epoch) with { IsFenced = false });
                return true;
            case RegisterControllerRecord controller:
                _image = _image with { Controllers = _image.Controllers.Set(controller.ControllerId, ControllerImage.From(controller)) };
                return true;
            case UnregisterControllerRecord controller:
                _image = _image with { Controllers = _image.Controllers.Remove(controller.ControllerId) };
                return true;
            default:
                return false;
        }
    }

    private bool ApplySecurity(IMessage message)
    {
        var security = message switch
        {
            ClientQuotaRecord quota => _image.Security.With(quota),
            UserScramCredentialRecord credential => _image.Security.With(credential),
            RemoveUserScramCredentialRecord credential => _image.Security.Without(credential),
            AccessControlEntryRecord acl => _image.Security.With(acl),
            RemoveAccessControlEntryRecord acl => _image.Security.Without(acl),
            DelegationTokenRecord token => _image.Security.With(token),
            RemoveDelegationTokenRecord token => _image.Security.Without(token),
            _ => null,
        };
        if (security is not null)
        {
            _image = _image with { Security = security };
        }

        return security is not null;
    }

    private void ApplyOther(MetadataRecord record)
    {
        switch (record.Message)
        {
            case ConfigRecord { ResourceType: (sbyte)ConfigKind.Broker, ResourceName: "", Name: ClusterLineage.Key } lineage:
                _image = _image with { Lineage = ClusterLineage.Parse(lineage.Value) };
                break;
            case ConfigRecord config:
                _image = _image with { Configs = ApplyConfig(config) };
                break;
            case FeatureLevelRecord feature:
                CheckLevel(feature);
                _image = _image with { Features = _image.Features.With(feature.Name, feature.FeatureLevel) };
                break;
            case ProducerIdsRecord ids:
                _image = _image with { NextProducerId = ids.NextProducerId };
                break;
            default:
                throw new MalformedException($"the metadata log contains a record of unsupported type {record.Type}");
        }
    }

    private ConfigsImage ApplyConfig(ConfigRecord config)
    {
        var resource = new ConfigResource((ConfigKind)config.ResourceType, config.ResourceName);
        if (resource != ConfigResource.ClusterDefault || TopicSettingBackups.ParseBrokerKey(config.Name) is not var (topicId, key))
        {
            return _image.Configs.With(resource, config.Name, config.Value);
        }

        var topic = _open.GetValueOrDefault(topicId)?.Name ?? _image.Topics.Find(topicId)?.Name;
        return _image.Configs.WithBackup(topicId, topic, key, config.Value);
    }

    private static void CheckLevel(FeatureLevelRecord feature)
    {
        if (
            feature.Name == MetadataVersion.FeatureName
            && (feature.FeatureLevel < MetadataVersion.Lowest.Level || feature.FeatureLevel > MetadataVersion.Highest.Level)
        )
        {
            throw new MalformedException(
                $"the cluster uses metadata.version {feature.FeatureLevel}, but this version of Barnabas supports "
                    + $"{MetadataVersion.Lowest.Level} to {MetadataVersion.Highest.Level}; install a release that supports it"
            );
        }
    }

    private void ClearElr(string topicName)
    {
        CloseTopics();
        var topics = topicName.Length == 0 ? _image.Topics.All : [_image.Topics.Find(topicName) ?? throw Missing("topic", topicName)];
        foreach (var topic in topics)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (topic.Partitions[i] is { EligibleLeaderReplicas.Length: > 0 } or { LastKnownElr.Length: > 0 })
                {
                    Open(topic.Id).Set(i, topic.Partitions[i] with { EligibleLeaderReplicas = [], LastKnownElr = [] });
                }
            }
        }
    }

    private void SetBroker(BrokerImage broker) => _image = _image with { Brokers = _image.Brokers.Set(broker.Id, broker) };

    private BrokerImage FindBroker(int id, long epoch) =>
        _image.Brokers.Find(id) is { } broker && broker.Epoch == epoch ? broker : throw Missing("broker", $"{id} with epoch {epoch}");

    private TopicBuilder Open(Uuid id)
    {
        if (!_open.TryGetValue(id, out var topic))
        {
            var image = _image.Topics.Find(id) ?? throw Missing("topic", id);
            _open[id] = topic = new TopicBuilder(image.Name, id, image.Partitions);
        }

        return topic;
    }

    private void CloseTopics()
    {
        if (_open.Count == 0)
        {
            return;
        }

        var topics = _image.Topics;
        foreach (var topic in _open.Values)
        {
            topics = topics.With(topic.Build());
        }

        _open.Clear();
        _image = _image with { Topics = topics };
    }

    private static MalformedException Missing(string kind, object name) =>
        new($"the metadata log changes {kind} {name}, which does not exist");

    /// <summary>A topic whose partitions are being changed.</summary>
    private sealed class TopicBuilder(string name, Uuid id, ImmutableArray<PartitionImage> partitions)
    {
        private readonly ImmutableArray<PartitionImage>.Builder _partitions = partitions.ToBuilder();

        public string Name => name;

        public PartitionImage Get(int partition) =>
            (uint)partition < (uint)_partitions.Count ? _partitions[partition] : throw Missing("partition", $"{name}-{partition}");

        public void Set(int partition, PartitionImage image)
        {
            if (partition == _partitions.Count)
            {
                _partitions.Add(image);
                return;
            }

            Get(partition);
            _partitions[partition] = image;
        }

        public TopicImage Build() => new(name, id, _partitions.DrainToImmutable());
    }
}
