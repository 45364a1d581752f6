using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller;

/// <summary>The features and levels that Barnabas supports. Stateless.</summary>
public static class SupportedFeatures
{
    /// <summary>The version of the Raft control records. It is not set by a metadata record.</summary>
    public const string KRaftVersion = "kraft.version";

    /// <summary>Level 1 enables eligible leader replicas (ELR).</summary>
    public const string EligibleLeaderReplicas = "eligible.leader.replicas.version";

    /// <summary>Level 1 enables the consumer group protocol.</summary>
    public const string GroupVersion = "group.version";

    /// <summary>Level 2 bumps the producer epoch with every transaction.</summary>
    public const string TransactionVersion = "transaction.version";

    /// <summary>Level 1 enables share groups, and level 2 their dead-letter topics.</summary>
    public const string ShareVersion = "share.version";

    /// <summary>Level 1 enables streams groups.</summary>
    public const string StreamsVersion = "streams.version";

    /// <summary>The supported level ranges, as ApiVersions reports and UpdateFeatures accepts them, in ordinal name order.</summary>
    public static IReadOnlyList<FeatureRange> All { get; } =
    [
        new(EligibleLeaderReplicas, 0, 1),
        new(GroupVersion, 0, 1),
        new(KRaftVersion, 0, 1),
        new(MetadataVersion.FeatureName, MetadataVersion.Lowest.Level, MetadataVersion.Highest.Level),
        new(ShareVersion, 0, 2),
        new(StreamsVersion, 0, 1),
        new(TransactionVersion, 0, 2),
    ];

    /// <summary>Whether Barnabas supports the feature level.</summary>
    public static bool IsSupported(string feature, short level)
    {
        foreach (var range in All)
        {
            if (range.Name == feature)
            {
                return range.Contains(level);
            }
        }

        return false;
    }

    /// <summary>
    /// Returns an operator warning for each capability that the cluster's metadata expects but this node does not provide.
    /// </summary>
    public static IEnumerable<string> GetWarnings(MetadataImage image, bool hasAuthorizer)
    {
        if (!hasAuthorizer && image.Security.Acls.Any())
        {
            yield return "the cluster has ACLs, but this node has no authorizer and allows every operation; set "
                + "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        }

        foreach (var feature in image.Features.All)
        {
            if (!IsSupported(feature.Name, feature.Level))
            {
                yield return $"the cluster uses {feature.Name} {feature.Level}, which this version of Barnabas does not support: "
                    + $"the features of "
                    + "that level are unavailable";
            }
        }
    }
}
