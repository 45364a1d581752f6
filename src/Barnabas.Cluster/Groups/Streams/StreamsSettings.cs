using System.Globalization;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using AssignmentConfig = StreamsGroupMetadataValue.LastAssignmentConfig;

/// <summary>The effective settings that only streams groups have: a group's overrides, or the broker's defaults. Immutable.</summary>
/// <param name="InitialRebalanceDelayMs">How long a group that was empty waits for more members.</param>
/// <param name="StandbyReplicas">The number of standby tasks for each stateful task.</param>
/// <param name="RackAwareTags">The client tags that every member should have.</param>
/// <param name="TaskOffsetIntervalMs">The interval at which members report their task offsets.</param>
/// <param name="AcceptableRecoveryLag">The lag in records up to which a member considers a task caught up.</param>
internal readonly record struct StreamsSettings(
    int InitialRebalanceDelayMs,
    int StandbyReplicas,
    IReadOnlyList<string> RackAwareTags,
    int TaskOffsetIntervalMs,
    long AcceptableRecoveryLag
)
{
    public static StreamsSettings From(MetadataImage image, StreamsGroupConfig config, string groupId)
    {
        var overrides = new GroupOverrides(image, groupId);
        return new StreamsSettings(
            overrides.GetInt("streams.initial.rebalance.delay.ms", config.InitialRebalanceDelayMs, (0, int.MaxValue)),
            overrides.GetInt("streams.num.standby.replicas", config.StandbyReplicas, (0, config.MaxStandbyReplicas)),
            overrides
                .Find("streams.rack.aware.assignment.tags")
                ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                ?? config.RackAwareTags,
            overrides.GetInt(
                "streams.task.offset.interval.ms",
                config.TaskOffsetIntervalMs,
                (config.MinTaskOffsetIntervalMs, int.MaxValue)
            ),
            GroupOverrides.Parse(overrides.Find("streams.acceptable.recovery.lag")) ?? config.AcceptableRecoveryLag
        );
    }

    /// <summary>Returns the settings whose change requires a new assignment, as the group's record stores them.</summary>
    public List<AssignmentConfig> GetAssignmentConfigs()
    {
        List<AssignmentConfig> configs =
        [
            new() { Key = "num.standby.replicas", Value = StandbyReplicas.ToString(CultureInfo.InvariantCulture) },
        ];
        if (RackAwareTags.Count > 0)
        {
            configs.Add(new AssignmentConfig { Key = "rack.aware.assignment.tags", Value = string.Join(',', RackAwareTags) });
        }

        return configs;
    }
}
