using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>Protects the topic of the schema registry, without which no record with a schema ID can be decoded. Stateless.</summary>
internal sealed class SchemaTopicPolicy : TopicPolicy
{
    private const string Hint = $"To do that anyway, first set {StateTopics.SchemasProtectionKey}=false on the topic.";

    private static readonly (string Key, string Value)[] SafeValues =
    [
        ("cleanup.policy", "compact"),
        ("unclean.leader.election.enable", "false"),
    ];

    /// <inheritdoc/>
    public override ApiError Apply(SettingsChange change)
    {
        if (change.Resource is not { Kind: ConfigKind.Topic, Name: StateTopics.Schemas })
        {
            return ApiError.None;
        }

        // A mirror does not copy the key, but its topic becomes the original at a promotion.
        if (change.After.ContainsKey(MirrorTopicSettings.NameKey) && change.Before.Find(MirrorTopicSettings.NameKey) is null)
        {
            change.After.TryAdd(StateTopics.SchemasProtectionKey, "true");
        }

        return
            TopicFlags.IsTrue(change.Before.Find(StateTopics.SchemasProtectionKey))
            && Array.Exists(SafeValues, safe => Leaves(change, safe.Key, safe.Value))
            ? new(
                ErrorCode.InvalidConfig,
                $"Without cleanup.policy=compact and unclean.leader.election.enable=false, the topic can lose schemas. {Hint}"
            )
            : ApiError.None;
    }

    /// <inheritdoc/>
    public override bool MustDecide(MetadataImage image, string topic, ConfigChange change) =>
        IsProtected(image, topic)
        && (
            change.Key == StateTopics.SchemasProtectionKey
            || Array.Exists(SafeValues, safe =>
                change.Key == safe.Key && (change.Kind != ConfigChangeKind.Set || change.Value?.Trim() != safe.Value)
            )
        );

    /// <inheritdoc/>
    public override ApiError CheckGrowth(MetadataImage image, string topic) =>
        IsProtected(image, topic)
            ? new(ErrorCode.InvalidPartitions, $"A second partition of {topic} would stop the schema registry. {Hint}")
            : ApiError.None;

    /// <summary>Allows the deletion of a mirror's copy, which a resync needs.</summary>
    public override ApiError CheckDeletion(MetadataImage image, string topic) =>
        IsProtected(image, topic) && image.Configs.FindMirrorTopic(topic) is not { IsReadOnly: true }
            ? new(ErrorCode.PolicyViolation, $"Deleting {topic} would delete all schemas, and give their IDs to new ones. {Hint}")
            : ApiError.None;

    /// <summary>Makes the registry skip IDs, because records in other topics may have those of the lost schemas.</summary>
    public override void OnUncleanElection(string topic, Decision<MetadataRecord> decision)
    {
        if (topic == StateTopics.Schemas)
        {
            decision.Add(
                ImageRecords.CreateConfig(ConfigResource.ClusterDefault, StateTopics.ForeignSchemasKey, $"election-{decision.NextOffset}")
            );
        }
    }

    private static bool Leaves(SettingsChange change, string key, string value) =>
        change.After.GetValueOrDefault(key) is var after && after != change.Before.Find(key) && after?.Trim() != value;

    private static bool IsProtected(MetadataImage image, string topic) =>
        topic == StateTopics.Schemas && UnenforcedPolicies.ProtectsSchemas(image);
}
