using System.IO.Hashing;
using System.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Acls;

/// <summary>
/// The local ACLs that are copies, as hashes in the mirror's keys <see cref="MirrorKeys.CopiedAcls"/>. Any synchronizer can distinguish a
/// revoked copy from an ACL of this cluster. Immutable.
/// </summary>
internal sealed class AclLedger
{
    /// <summary>A hash takes 17 characters, and a value at most 32,767.</summary>
    private const int HashesPerKey = 1_900;

    private readonly string _mirror;
    private readonly List<string> _values = [];
    private readonly HashSet<string> _hashes;

    /// <summary>Reads the ledger of a mirror.</summary>
    public AclLedger(MetadataImage image, string mirror)
    {
        _mirror = mirror;
        while (image.Configs.Find(ConfigResource.ClusterDefault, GetKey(_values.Count)) is { } value)
        {
            _values.Add(value);
        }

        _hashes = [.. _values.SelectMany(value => value.Split(','))];
    }

    public bool Contains(AclEntry acl) => _hashes.Contains(Hash(acl));

    /// <summary>Returns the changes after which the ledger has exactly these ACLs. A null value deletes its key.</summary>
    public List<KeyValuePair<string, string?>> GetChanges(IEnumerable<AclEntry> copies)
    {
        var values = copies
            .Select(Hash)
            .Distinct()
            .Order(StringComparer.Ordinal)
            .Chunk(HashesPerKey)
            .Select(chunk => string.Join(',', chunk))
            .ToList();
        return
        [
            .. Enumerable
                .Range(0, Math.Max(values.Count, _values.Count))
                .Where(index => values.ElementAtOrDefault(index) != _values.ElementAtOrDefault(index))
                .Select(index => KeyValuePair.Create(GetKey(index), values.ElementAtOrDefault(index))),
        ];
    }

    private static string Hash(AclEntry acl) =>
        Convert.ToHexString(
            XxHash64.Hash(
                Encoding.UTF8.GetBytes(
                    $"{(int)acl.Kind}\0{(int)acl.Pattern}\0{acl.Name}\0{acl.Principal}\0{acl.Host}\0"
                        + $"{(int)acl.Operation}\0{(acl.IsDenial ? 1 : 0)}"
                )
            )
        );

    private string GetKey(int index) => MirrorKeys.GetBrokerKey(_mirror, $"{MirrorKeys.CopiedAcls}.{index}");
}
