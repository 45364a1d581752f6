using Barnabas.Protocol;

namespace Barnabas.Cluster.Metadata;

/// <summary>A level of the <c>metadata.version</c> feature, which determines the record versions that may be written.</summary>
public readonly record struct MetadataVersion(short Level)
{
    public const string FeatureName = MetadataLevels.FeatureName;

    /// <summary>3.3-IV3, the lowest that Kafka 4.4 supports.</summary>
    public static readonly MetadataVersion Lowest = new(MetadataLevels.Lowest);

    /// <summary>4.4-IV2, the highest that is stable in Kafka 4.4.</summary>
    public static readonly MetadataVersion Highest = new(33);

    /// <summary>4.3-IV0, the version of new clusters, so that Kafka 4.3 can open their directories.</summary>
    public static readonly MetadataVersion NewClusterDefault = new(MetadataLevels.NewClusterDefault);

    /// <summary>Whether metadata transactions are supported (3.6-IV1).</summary>
    public bool HasTransactions => Level >= 13;

    /// <summary>Whether controllers register (3.7-IV0).</summary>
    public bool HasControllerRegistration => Level >= 15;

    /// <summary>Whether the metadata records each replica's log directory (3.7-IV2).</summary>
    public bool HasDirectories => Level >= 17;

    /// <summary>Whether an ISR shrink keeps the leader epoch (3.6-IV0).</summary>
    public bool KeepsEpochOnShrink => Level >= 12;

    /// <summary>Whether SCRAM credentials are supported (3.5-IV2).</summary>
    public bool HasScram => Level >= 11;

    /// <summary>Whether delegation tokens are supported (3.6-IV2).</summary>
    public bool HasDelegationTokens => Level >= 14;

    /// <summary>Whether an ACL host may be a CIDR range (4.4-IV1).</summary>
    public bool HasCidrAcls => Level >= 32;

    /// <summary>Whether controllers can be unregistered (4.4-IV2).</summary>
    public bool HasControllerUnregistration => Level >= 33;

    /// <summary>Whether eligible leader replicas are supported (4.0-IV1).</summary>
    public bool HasElr => Level >= 23;

    public short PartitionRecordVersion =>
        (short)(
            HasElr ? 2
            : HasDirectories ? 1
            : 0
        );

    public short RegisterBrokerRecordVersion =>
        Level switch
        {
            >= 30 => 4,
            _ when HasDirectories => 3,
            >= 8 => 2,
            _ => 1,
        };

    /// <summary>Returns the release name that Kafka's tools use, or the number if the level is unknown.</summary>
    public override string ToString() => MetadataLevels.GetName(Level);
}
