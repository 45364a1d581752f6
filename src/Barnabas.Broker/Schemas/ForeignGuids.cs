using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Cluster.Schemas;

namespace Barnabas.Broker.Schemas;

/// <summary>
/// Finds versions by the GUIDs that Confluent's registry derives instead of storing them. They are only aliases: serializers get
/// <see cref="SchemaVersion.Guid"/>, which every release resolves. They are computed on demand, so a replay hashes nothing. Thread-safe.
/// </summary>
internal static class ForeignGuids
{
    private static readonly ConditionalWeakTable<SchemaVersion, StrongBox<Guid?>> Known = [];

    /// <summary>Returns the match with the lowest ID, so that a later registration cannot take over an alias.</summary>
    public static SchemaVersion? Find(IEnumerable<SchemaVersion> versions, Guid guid) =>
        versions.Where(each => GetAlias(each) == guid).MinBy(each => each.Id);

    /// <summary>Returns the result of <see cref="Find"/> for every alias.</summary>
    public static Dictionary<Guid, SchemaVersion> CreateIndex(IEnumerable<SchemaVersion> versions) =>
        versions
            .Where(each => GetAlias(each) is not null)
            .OrderBy(each => each.Id)
            .DistinctBy(GetAlias)
            .ToDictionary(each => GetAlias(each)!.Value);

    private static Guid? GetAlias(SchemaVersion version) => Known.GetValue(version, static each => new(TryDerive(each))).Value;

    private static Guid? TryDerive(SchemaVersion version)
    {
        try
        {
            return version.Read(FindHash) is { Length: MD5.HashSizeInBytes } hash ? new(hash, bigEndian: true) : null;
        }
        catch (Exception e) when (e is MalformedException or FormatException or CryptographicException)
        {
            // The stored hash is invalid, or the system forbids MD5.
            return null;
        }
    }

    // References, metadata and rules are hashed too, but their encoding is not documented.
    [SuppressMessage("Security", "CA5351", Justification = "The hash is an identifier that another registry has chosen.")]
    private static byte[]? FindHash(JsonElement value) =>
        value.FindString("md5") switch
        {
            { Length: 2 * MD5.HashSizeInBytes } hex => Convert.FromHexString(hex),
            { Length: > 0 } base64 => Convert.FromBase64String(base64),
            _ => SchemaContent.Read(value) is { References: [], Metadata: null, RuleSet: null } content
                ? MD5.HashData(Encoding.UTF8.GetBytes(content.Text))
                : null,
        };
}
