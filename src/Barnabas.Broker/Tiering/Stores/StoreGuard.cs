using System.Collections.Immutable;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.Ownership;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Tiering.Stores;

/// <summary>
/// Verifies that the store belongs to this cluster, and that all brokers see the same one. Thread-safe; blocks, and throws <see
/// cref="TieredStorageException"/>.
/// </summary>
internal sealed class StoreGuard(BrokerContext broker, BrokerTieringDependencies dependencies, StoreKeys keys, StoreOwnership ownership)
{
    // The registrations whose proofs this broker has seen.
    private ImmutableHashSet<string> _proven = [];
    private volatile bool _hasSeenClaim;

    private IObjectStore Store => dependencies.Store;

    public void Verify()
    {
        VerifyOwner();
        VerifyProofs();
    }

    /// <summary>Updates the markers of the log directories, writes this broker's token and proof, and verifies the store.</summary>
    public void Maintain()
    {
        dependencies.Files.Update(() => TieredTopics.List(broker.Metadata.Image).Any());
        VerifyOwner();
        ownership.Advance();
        if (broker.Metadata.Image.Brokers.Find(broker.Config.NodeId) is { } self && !ReadProof(self))
        {
            Store.WriteText(GetProofKey(self), GetProof(self));
        }

        VerifyProofs();
    }

    // A copy of the directory has the proofs of earlier processes, but not those of the current ones.
    private static string GetProof(BrokerImage registration) => $"{registration.IncarnationId}\n";

    // A replaced disk has no marker. Its broker must not take an empty mount point for a store that has lost all segments.
    private static bool HasUploaded(MetadataImage image) =>
        image.Topics.Find(TopicNames.RemoteLogMetadata) is not null && TieredTopics.List(image).Any();

    private string GetProofKey(BrokerImage registration) => $"{keys.Brokers}{registration.Id}";

    /// <summary>Throws unless this cluster may change the store.</summary>
    public void VerifyOwner()
    {
        if (!IsOwner())
        {
            throw ownership.Describe();
        }
    }

    /// <summary>Returns false if another cluster with the same ID owns the store, and throws for any other obstacle.</summary>
    public bool IsOwner()
    {
        VerifyClaim();
        return ownership.IsOwner();
    }

    /// <summary>
    /// Claims an unused store, and throws if it is not this cluster's. Two clusters that claim it at the same time cannot both miss the
    /// other's object. This needs no conditional write, which directories and some stores lack.
    /// </summary>
    private void VerifyClaim()
    {
        var hasRecords = dependencies.Files.FindMarker() is not null || HasUploaded(ownership.GetRegisteredImage());
        var hasClaimed = _hasSeenClaim || hasRecords;
        var owners = keys.ListOwners(Store);
        if (owners.Count == 0 && !hasClaimed)
        {
            Store.WriteText(keys.Owners + dependencies.ClusterId, "");
            owners = keys.ListOwners(Store);
        }

        _hasSeenClaim |= owners.Contains(dependencies.ClusterId);
        keys.VerifyOwner(Store, owners, dependencies.ClusterId, hasRecords);
    }

    private void VerifyProofs()
    {
        var unproven = broker
            .Metadata.Image.Brokers.Values.Where(other => !other.IsFenced && !HasProof(other))
            .Select(other => other.Id)
            .ToList();
        if (unproven.Count > 0)
        {
            throw new TieredStorageException(
                $"these brokers have not written to {Store.Location}: {string.Join(", ", unproven)}. No segment is uploaded or deleted "
                    + $"until all brokers have the same directory or bucket, and the same {TierSettings.PrefixKey}"
            );
        }
    }

    private bool HasProof(BrokerImage registration)
    {
        var proof = GetProof(registration);
        if (!_proven.Contains(proof) && ReadProof(registration))
        {
            ImmutableInterlocked.Update(ref _proven, proven =>
                proven.Intersect(broker.Metadata.Image.Brokers.Values.Select(GetProof)).Add(proof)
            );
        }

        return _proven.Contains(proof);
    }

    private bool ReadProof(BrokerImage registration) => Store.FindText(GetProofKey(registration)) == GetProof(registration);
}
