using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller;

/// <summary>The features that this program implements, with their levels. Stateless.</summary>
public static class SupportedFeatures
{
    /// <summary>The feature of the quorum's own records, which is not set by a metadata record.</summary>
    public const string KRaftVersion = "kraft.version";

    /// <summary>The feature whose level 1 keeps eligible leader replicas.</summary>
    public const string EligibleLeaderReplicas = "eligible.leader.replicas.version";

    /// <summary>The feature whose level 1 offers the consumer group protocol.</summary>
    public const string GroupVersion = "group.version";

    /// <summary>The feature whose level 2 raises a producer's epoch with every transaction.</summary>
    public const string TransactionVersion = "transaction.version";

    private const string ShareVersion = "share.version", StreamsVersion = "streams.version";

    /// <summary>
    /// Everything that can be set by UpdateFeatures and that ApiVersions tells, in ordinal order: the levels that this program runs with. Of
    /// some it keeps what is stored and serves nothing; clients go by the APIs that they are offered.
    /// </summary>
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

    /// <summary>True for a level that this program runs with.</summary>
    public static bool Has(string feature, short level)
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

    /// <summary>What a cluster with this metadata expects and does not get here: a sentence each, for the operator.</summary>
    /// <param name="image">The metadata.</param>
    /// <param name="hasAuthorizer">Whether this node goes by access rights.</param>
    public static IEnumerable<string> ShortcomingsOf(MetadataImage image, bool hasAuthorizer)
    {
        if (!hasAuthorizer && image.Kept.AccessRights.Any())
        {
            yield return "the cluster has access rights (ACLs), but at this node everybody may do everything; set "
                + "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        }

        foreach (var feature in image.Features.All)
        {
            if (!Has(feature.Name, feature.Level))
            {
                yield return $"the cluster runs at {feature.Name} {feature.Level}, which this version of Barnabas does not know: what it "
                    + "brings is not served";
            }
            else if (feature.Name is ShareVersion or StreamsVersion)
            {
                var groups = feature.Name == ShareVersion ? "share groups" : "streams groups";
                yield return $"the cluster runs at {feature.Name} {feature.Level}, but {groups} are not served yet: their members are told "
                    + "that the broker does not support them, and what is stored of them is kept";
            }
        }
    }
}
