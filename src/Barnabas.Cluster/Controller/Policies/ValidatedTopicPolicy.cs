using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>Rejects settings of schema validation that would have no effect. Stateless.</summary>
internal sealed class ValidatedTopicPolicy : TopicPolicy
{
    /// <summary>Another controller would keep the backup of a deleted key, which restores it.</summary>
    public override bool MustDecide(MetadataImage image, string topic, ConfigChange change) =>
        change.Kind == ConfigChangeKind.Delete
        && ValidationKeys.GetStoredName(change.Key) is var key
        && (ValidationKeys.All.Contains(key) || key is ValidationKeys.KeyStrategy or ValidationKeys.ValueStrategy)
        && image.Configs.Find(new(ConfigKind.Topic, topic), key) is not null;

    /// <inheritdoc/>
    public override ApiError Apply(SettingsChange change)
    {
        if (change.Resource.Kind != ConfigKind.Topic)
        {
            return ApiError.None;
        }

        if (!IsSet(ValidationKeys.Key) && !IsSet(ValidationKeys.Value))
        {
            return IsSet(ValidationKeys.Payload)
                ? new(
                    ErrorCode.InvalidConfig,
                    $"{ValidationKeys.Payload}=true needs {ValidationKeys.GetPublicName(ValidationKeys.Key)} or "
                        + $"{ValidationKeys.GetPublicName(ValidationKeys.Value)}. Enable one of them, or disable it too."
                )
                : ApiError.None;
        }

        return TopicRoles.FindConflict(change.Controller.Image, change.Resource.Name, TopicRole.Validated) is { } role
            ? new(ErrorCode.InvalidConfig, $"{change.Resource.Name} is {role}, so it cannot have schema validation.")
            : ApiError.None;

        bool IsSet(string key) => TopicFlags.IsTrue(change.After.GetValueOrDefault(key));
    }
}
