using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

/// <summary>Decides UpdateFeatures. The updates of a request succeed or fail together. Stateless.</summary>
public static class FeatureUpdates
{
    private const sbyte Upgrade = 1,
        SafeDowngrade = 2,
        UnsafeDowngrade = 3;

    /// <summary>Validates and applies the feature level updates.</summary>
    public static UpdateFeaturesResponse Decide(
        ControllerStateMachine stateMachine,
        UpdateFeaturesRequest request,
        short version,
        Decision<MetadataRecord> decision
    )
    {
        var before = decision.Count;
        var kraftVersion = stateMachine.KRaftVersion();
        foreach (var update in request.FeatureUpdates)
        {
            var type = version == 0 ? (update.AllowDowngrade ? SafeDowngrade : Upgrade) : update.UpgradeType;
            var feature = update.Feature;
            var level = update.MaxVersionLevel;
            var problem = ValidateUpdate(stateMachine, feature, level, type, kraftVersion) is { } invalid
                ? $"Cannot set {feature} to {level}. {invalid}"
                : ValidateMetadataDowngrade(stateMachine, feature, level, type);
            if (problem is not null)
            {
                decision.Truncate(before);
                return new UpdateFeaturesResponse
                {
                    ErrorCode = ErrorCode.InvalidUpdateVersion,
                    ErrorMessage = "No feature was changed. " + problem,
                };
            }

            if (feature != SupportedFeatures.KRaftVersion && stateMachine.Image.Features.GetLevel(feature) != level)
            {
                decision.Add(ImageRecords.CreateFeatureLevel(feature, level));
                if (feature == SupportedFeatures.EligibleLeaderReplicas && level > 0)
                {
                    ClusterMinIsr.AddEnableElrRecords(stateMachine, decision);
                }
            }
        }

        if (request.ValidateOnly)
        {
            decision.Truncate(before);
        }

        var response = new UpdateFeaturesResponse { ErrorMessage = null };
        if (version < 2)
        {
            foreach (var update in request.FeatureUpdates)
            {
                response.Results.Add(new() { Feature = update.Feature, ErrorMessage = "NONE" });
            }
        }

        return response;
    }

    /// <summary>Whether the request upgrades kraft.version, which the Raft layer applies instead of a metadata record.</summary>
    public static bool UpgradesKRaftVersion(UpdateFeaturesRequest request) =>
        !request.ValidateOnly
        && request.FeatureUpdates.Exists(update => update is { Feature: SupportedFeatures.KRaftVersion, MaxVersionLevel: > 0 });

    private static string? ValidateUpdate(ControllerStateMachine stateMachine, string feature, short level, sbyte type, short kraftVersion)
    {
        var current = feature == SupportedFeatures.KRaftVersion ? kraftVersion : stateMachine.Image.Features.GetLevel(feature);
        if (type is < Upgrade or > UnsafeDowngrade)
        {
            return $"Upgrade type {type} is unknown. Use 1 (upgrade), 2 (safe downgrade) or 3 (unsafe downgrade).";
        }

        if (level < 0)
        {
            return "The level is negative. Use 0 or more.";
        }

        if (ValidateRange(stateMachine, feature, level, current) is { } problem)
        {
            return problem;
        }

        if (feature == SupportedFeatures.KRaftVersion)
        {
            return level < current ? $"This feature can only be raised. Keep level {current}."
                : level > current ? stateMachine.ValidateKRaftUpgrade().Message
                : null;
        }

        return level < current && type == Upgrade
            ? $"Level {level} is below the current level, {current}. Request a downgrade instead of an upgrade."
            : null;
    }

    private static string? ValidateRange(ControllerStateMachine stateMachine, string feature, short level, short current)
    {
        foreach (var range in stateMachine.Settings.Features)
        {
            // A data directory that Kafka wrote may use a level that Barnabas does not implement. The current level is therefore always
            // accepted.
            if (range.Name == feature)
            {
                return level == current ? null
                    : range.Contains(level) ? ValidateOtherNodes(stateMachine, feature, level)
                    : $"Local controller {stateMachine.Settings.NodeId} only supports versions {range.Lowest}-{range.Highest}";
            }
        }

        return $"Controller {stateMachine.Settings.NodeId} lacks this feature. Check the name, or upgrade the node.";
    }

    // Every registered node must support the level, even if it is offline.
    private static string? ValidateOtherNodes(ControllerStateMachine stateMachine, string feature, short level)
    {
        foreach (var broker in stateMachine.Image.Brokers.Values)
        {
            if (broker.Id != stateMachine.Settings.NodeId && ValidateSupport(broker.Features, feature, level) is { } reason)
            {
                return $"Broker {broker.Id} {reason}";
            }
        }

        foreach (var controller in stateMachine.Image.Controllers.Values)
        {
            if (controller.Id != stateMachine.Settings.NodeId && ValidateSupport(controller.Features, feature, level) is { } reason)
            {
                return $"Controller {controller.Id} {reason}";
            }
        }

        return null;
    }

    private static string? ValidateSupport(ImmutableArray<FeatureRange> ranges, string feature, short level)
    {
        var range = ranges.FirstOrDefault(range => range.Name == feature) ?? new FeatureRange(feature, 0, 0);
        return range.Contains(level) ? null
            : range.Highest == 0 ? "lacks this feature. Upgrade that node."
            : $"only supports versions {range.Lowest}-{range.Highest}";
    }

    private static string? ValidateMetadataDowngrade(ControllerStateMachine stateMachine, string feature, short to, sbyte type)
    {
        var from = stateMachine.Image.Features.MetadataVersion.Level;
        if (feature != MetadataVersion.FeatureName || to >= from)
        {
            return null;
        }

        var prefix = $"metadata.version cannot go back from {from} to {to}.";
        return type == UnsafeDowngrade
            ? $"{prefix} The older format could lose metadata, and the unsafe option cannot force that. Keep the current level."
            : $"{prefix} The older format could lose metadata. Keep the current level.";
    }
}
