using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using LogEnd = Barnabas.Messages.BrokerHeartbeatRequest.LogEnd;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>
/// A feature's rules for creating, configuring and extending topics. The controller calls every policy for every topic, so a policy must
/// accept the topics that do not use its feature. A Kafka controller applies none of them. Stateless.
/// </summary>
internal abstract class TopicPolicy
{
    /// <summary>The policies, in the order in which they apply.</summary>
    public static IReadOnlyList<TopicPolicy> All { get; } =
    [new ScheduleTopicPolicy(), new MirrorTopicPolicy(), new TieredTopicPolicy(), new SchemaTopicPolicy(), new ValidatedTopicPolicy()];

    /// <summary>Calls the policies until one returns an error.</summary>
    public static ApiError FindError(Func<TopicPolicy, ApiError> check) =>
        All.Select(check).FirstOrDefault(error => !error.IsNone, ApiError.None);

    /// <summary>Validates and amends a change to the settings of a topic or of any other resource.</summary>
    public abstract ApiError Apply(SettingsChange change);

    /// <summary>Adds the records that must be committed together with a change that all policies have accepted.</summary>
    public virtual void AddRecords(SettingsChange change, Decision<MetadataRecord> decision) { }

    /// <summary>Adds the records that must be committed together with an unclean election that an operator has requested.</summary>
    public virtual void OnUncleanElection(string topic, Decision<MetadataRecord> decision) { }

    /// <summary>Returns whether a replica's longer log may be elected instead of the last leader's or another complete one.</summary>
    public virtual bool MayElectLonger(MetadataImage image, string topic, LogEnd last, LogEnd longer) => true;

    /// <summary>Returns whether <see cref="Apply"/> may remove the key, and an AlterConfigs request that omits it must keep it.</summary>
    public virtual bool ManagesKey(string key) => false;

    /// <summary>Returns whether a controller without the policy would accept a change that loses data or has no effect.</summary>
    public virtual bool MustDecide(MetadataImage image, string topic, ConfigChange change) => false;

    /// <summary>Validates and amends the changes of an AlterConfigs request, which deletes the settings that it omits.</summary>
    public virtual ApiError ApplyToReplacement(MetadataImage image, string topic, List<ConfigChange> changes) => ApiError.None;

    /// <summary>
    /// Returns the settings that a topic must have. A new controller restores them, because Kafka's does not enforce them.
    /// </summary>
    public virtual IEnumerable<KeyValuePair<string, string>> GetLockedValues(MetadataImage image, string topic) => [];

    /// <summary>
    /// Returns the name of the topic on which a new topic depends, or null. If one request creates both, that topic is created first. Its
    /// partition count is the new topic's default.
    /// </summary>
    public virtual string? FindDependency(CreateTopicsRequest.CreatableTopic topic) => null;

    /// <summary>Returns the lowest partition count that a new topic without a dependency gets by default.</summary>
    public virtual int GetMinDefaultPartitions(MetadataImage image, string topic) => 0;

    /// <summary>Validates the partition count of a new topic.</summary>
    public virtual ApiError CheckCreation(RequestImage image, CreateTopicsRequest.CreatableTopic topic, int partitions) => ApiError.None;

    /// <summary>Returns the topics that must have at least as many partitions when a topic grows to this count.</summary>
    public virtual IEnumerable<string> FindLinkedTopics(MetadataImage image, string topic, int partitions) => [];

    /// <summary>Validates the target replicas of a reassignment.</summary>
    public virtual ApiError CheckReassignment(MetadataImage image, string topic, PartitionImage partition, List<int> replicas) =>
        ApiError.None;

    /// <summary>Validates a request to delete a topic.</summary>
    public virtual ApiError CheckDeletion(MetadataImage image, string topic) => ApiError.None;

    /// <summary>Validates a request to add partitions to a topic.</summary>
    public virtual ApiError CheckGrowth(MetadataImage image, string topic) => ApiError.None;

    /// <summary>Validates the growth of a topic on the broker that received it from a client. A feature's own requests skip this.</summary>
    public virtual ApiError CheckGrowthByClient(MetadataImage image, string topic) => ApiError.None;
}
