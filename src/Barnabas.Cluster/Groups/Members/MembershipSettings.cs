using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>A group's effective timeouts: its overrides, or the broker's defaults. Immutable.</summary>
/// <param name="HeartbeatIntervalMs">The heartbeat interval sent to members.</param>
/// <param name="SessionTimeoutMs">The time without a heartbeat after which a member is removed.</param>
/// <param name="AssignmentIntervalMs">The minimum time between two target assignments.</param>
internal readonly record struct MembershipSettings(int HeartbeatIntervalMs, int SessionTimeoutMs, int AssignmentIntervalMs)
{
    /// <summary>Reads the group's settings from the metadata.</summary>
    public static MembershipSettings From(MetadataImage image, MembershipConfig config, string groupId)
    {
        var overrides = new GroupOverrides(image, groupId);
        var cluster = GroupOverrides.Parse(image.Configs.Find(ConfigResource.ClusterDefault, config.ClusterAssignmentIntervalKey));
        return new MembershipSettings(
            overrides.GetInt(config.HeartbeatIntervalKey, config.HeartbeatIntervalMs, config.HeartbeatIntervalBoundsMs),
            overrides.GetInt(config.SessionTimeoutKey, config.SessionTimeoutMs, config.SessionTimeoutBoundsMs),
            overrides.GetInt(config.AssignmentIntervalKey, (int?)cluster ?? config.AssignmentIntervalMs, config.AssignmentIntervalBoundsMs)
        );
    }

    /// <summary>Whether the assignment interval has passed since a target assignment. A clock that was set back causes no delay.</summary>
    public bool AllowsAssignment(long lastAssignmentMs, long nowMs) =>
        nowMs < lastAssignmentMs || nowMs - lastAssignmentMs >= AssignmentIntervalMs;
}
