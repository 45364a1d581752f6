using System.Globalization;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A consumer group's effective timeouts: its overrides, or the broker's defaults. Immutable.</summary>
/// <param name="HeartbeatIntervalMs">The heartbeat interval sent to members.</param>
/// <param name="SessionTimeoutMs">The time without a heartbeat after which a member is removed.</param>
/// <param name="AssignmentIntervalMs">The minimum time between two target assignments.</param>
internal readonly record struct ConsumerSettings(int HeartbeatIntervalMs, int SessionTimeoutMs, int AssignmentIntervalMs)
{
    /// <summary>The only one of these broker keys that is dynamic.</summary>
    private const string AssignmentIntervalKey = "group.consumer.assignment.interval.ms";

    /// <summary>Reads the group's settings from the current metadata.</summary>
    public static ConsumerSettings Of(GroupCoordinator coordinator, string groupId)
    {
        var config = coordinator.Config.Consumer;
        var configs = coordinator.Image.Configs;
        var own = configs.Of(new ConfigResource(ConfigKind.Group, groupId));
        var cluster = configs.Find(ConfigResource.ClusterDefault, AssignmentIntervalKey);
        return new ConsumerSettings(
            Within(own.Find("consumer.heartbeat.interval.ms"), config.HeartbeatIntervalMs, config.HeartbeatIntervalBoundsMs),
            Within(own.Find("consumer.session.timeout.ms"), config.SessionTimeoutMs, config.SessionTimeoutBoundsMs),
            Within(
                own.Find("consumer.assignment.interval.ms"), Number(cluster) ?? config.AssignmentIntervalMs,
                config.AssignmentIntervalBoundsMs));
    }

    // An override that was set under different broker bounds is clamped to the current bounds.
    private static int Within(string? own, int otherwise, (int Min, int Max) bounds) =>
        Number(own) is { } number ? Math.Min(Math.Max(number, bounds.Min), bounds.Max) : otherwise;

    private static int? Number(string? text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;
}
