using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The additional permission for changing a topic's mirror keys. They read any source topic with the mirror's credentials, and can truncate
/// the local topic. Stateless.
/// </summary>
internal static class MirrorRules
{
    /// <summary>
    /// Returns the message for a denial, or null. Repeating a current value needs no additional permission. No mirror key is a list, so
    /// APPEND and SUBTRACT are rejected later.
    /// </summary>
    /// <param name="permissions">The principal's permissions.</param>
    /// <param name="topic">The topic that is created or altered.</param>
    /// <param name="settings">The keys of the request, with null for a deletion.</param>
    public static string? AuthorizeSettings(Permissions permissions, string topic, IEnumerable<(string Key, string? Value)> settings) =>
        settings
            .FirstOrDefault(setting =>
                setting.Key.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
                && setting.Value != permissions.Image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), setting.Key)
            )
            .Key
            is { } key
        && !permissions.Authorize(AclOperationCode.AlterConfigs)
            ? $"Changing {key} requires the AlterConfigs permission on the cluster."
            : null;
}
