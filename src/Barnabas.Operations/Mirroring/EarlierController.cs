using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// Recognizes the rejections of an active controller that runs an earlier version, during a rolling upgrade or after a rollback. It does
/// not report its version, so only its messages show the cause. Stateless.
/// </summary>
internal static class EarlierController
{
    private const string Cause = "the active controller runs an earlier version, which";

    /// <summary>Returns the cause and the remedy for a controller's message, or null if the message has another cause.</summary>
    public static string? Explain(string resource, string? message)
    {
        if (message is null)
        {
            return null;
        }

        if (message.Contains($"has no key '{MirrorKeys.TopicSettings}.", StringComparison.Ordinal))
        {
            return $"{Cause} cannot keep the settings of a topic that is copied again. No topic was deleted; upgrade the controllers first";
        }

        if (message.Contains("cannot be both a mirror topic and a schedule topic", StringComparison.Ordinal))
        {
            return $"{Cause} rejects every change to the mirrored schedule topic {resource}. Upgrade the controllers; or unset the topic's "
                + "barnabas.schedule.* keys, repeat this command, and set them again once the topic is promoted";
        }

        if (
            message.EndsWith($"name: {MirrorTopicSettings.PromotedMsKey}", StringComparison.Ordinal)
            || message.EndsWith($"name: {MirrorTopicSettings.OptionsKey}", StringComparison.Ordinal)
        )
        {
            return $"{Cause} rejects every change to the promoted topic {resource}. Upgrade the controllers first. "
                + "The mirror may be paused now; 'barnabas mirror resume' continues its other topics";
        }

        return null;
    }
}
