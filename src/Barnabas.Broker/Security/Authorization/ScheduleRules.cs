using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The additional permissions for using a schedule topic. Brokers move its records with their own permissions, so the principal must be
/// allowed to do the same. Each method returns the message for a denial, or null. Stateless.
/// </summary>
internal static class ScheduleRules
{
    /// <summary>
    /// Setting a target or check topic requires AlterConfigs and Write on that topic. Redirecting the records of an existing topic also
    /// requires Read on the existing topic.
    /// </summary>
    /// <param name="permissions">The principal's permissions.</param>
    /// <param name="existingTopic">The topic that is altered, or null if the request creates the topic.</param>
    /// <param name="settings">The keys and values that the request sets.</param>
    public static string? AuthorizeSettings(
        Permissions permissions,
        string? existingTopic,
        IEnumerable<(string Key, string? Value)> settings
    )
    {
        foreach (var (key, value) in settings)
        {
            if (key is not (ScheduleSettings.TargetKey or ScheduleSettings.CheckTopicKey) || value?.Trim() is not { } destination)
            {
                continue;
            }

            if (
                !permissions.Authorize(AclOperationCode.AlterConfigs, ResourceKind.Topic, destination)
                || !permissions.Authorize(AclOperationCode.Write, ResourceKind.Topic, destination)
            )
            {
                return $"Setting {key} requires the AlterConfigs and Write permissions on the topic '{destination}'.";
            }

            if (
                existingTopic is not null
                && permissions.Image.Configs.Find(new ConfigResource(ConfigKind.Topic, existingTopic), key)?.Trim() != destination
                && !permissions.Authorize(AclOperationCode.Read, ResourceKind.Topic, existingTopic)
            )
            {
                return $"Changing {key} requires the Read permission on the topic '{existingTopic}', because its records are copied.";
            }
        }

        return null;
    }

    /// <summary>Producing to a schedule topic requires Write on its target.</summary>
    public static string? AuthorizeProduce(Permissions permissions, LogConfig? config) =>
        config?.Schedule is { } schedule && !permissions.Authorize(AclOperationCode.Write, ResourceKind.Topic, schedule.Target)
            ? "Producing to a schedule topic also requires the Write permission on its target."
            : null;

    /// <summary>Adding partitions to a schedule topic requires Alter on its target if the target grows too.</summary>
    public static string? AuthorizeGrowth(Permissions permissions, string topic, int count) =>
        permissions.Image.Configs.FindScheduleTarget(topic) is { } target
        && permissions.Image.Topics.Find(target)?.Partitions.Length < count
        && !permissions.Authorize(AclOperationCode.Alter, ResourceKind.Topic, target)
            ? $"The target '{target}' must grow together with '{topic}', which requires the Alter permission on the target."
            : null;
}
