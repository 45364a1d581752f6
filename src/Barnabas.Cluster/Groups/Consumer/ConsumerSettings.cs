using System.Globalization;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A consumer group's effective timeouts: its overrides, or the broker's defaults. Immutable.</summary>
/// <param name="HeartbeatIntervalMs">The heartbeat interval sent to members.</param>
/// <param name="SessionTimeoutMs">The time without a heartbeat after which a member is removed.</param>
/// <param name="AssignmentIntervalMs">The minimum time between two target assignments.</param>
internal readonly record struct ConsumerSettings(int HeartbeatIntervalMs, int SessionTimeoutMs, int AssignmentIntervalMs)
{
    /// <summary>The only one of the three broker defaults that can be changed dynamically.</summary>
    private const string AssignmentIntervalKey = "group.consumer.assignment.interval.ms";

    /// <summary>Reads the group's settings from the current metadata.</summary>
    public static ConsumerSettings From(GroupCoordinator coordinator, string groupId)
    {
        var config = coordinator.Config.Consumer;
        var configs = coordinator.Image.Configs;
        var overrides = configs.GetValues(new ConfigResource(ConfigKind.Group, groupId));
        var cluster = configs.Find(ConfigResource.ClusterDefault, AssignmentIntervalKey);
        return new ConsumerSettings(
            Clamp(overrides.Find("consumer.heartbeat.interval.ms"), config.HeartbeatIntervalMs, config.HeartbeatIntervalBoundsMs),
            Clamp(overrides.Find("consumer.session.timeout.ms"), config.SessionTimeoutMs, config.SessionTimeoutBoundsMs),
            Clamp(
                overrides.Find("consumer.assignment.interval.ms"), ParseInt(cluster) ?? config.AssignmentIntervalMs,
                config.AssignmentIntervalBoundsMs));
    }

    // An override that was set under different broker bounds is clamped to the current bounds.
    private static int Clamp(string? overrides, int fallback, (int Min, int Max) bounds) =>
        ParseInt(overrides) is { } number ? Math.Min(Math.Max(number, bounds.Min), bounds.Max) : fallback;

    private static int? ParseInt(string? text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;
}
