using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.State;

/// <summary>
/// The committed entries of a mirror's state topic at one offset. Its methods throw a <see cref="ConnectException"/> for an entry that this
/// version cannot read. Immutable.
/// </summary>
internal sealed class CopyState(IReadOnlyDictionary<string, byte[]> entries)
{
    /// <summary>Returns null before the first start.</summary>
    public StoredIdentity? ReadIdentity() =>
        Find(MirrorRecords.IdentityKey, MirrorRecords.Default.StoredIdentity) switch
        {
            { Version: not StoredIdentity.CurrentVersion and var version } => throw new ConnectException(
                $"The state topic has format {version}, but this program reads format {StoredIdentity.CurrentVersion}. "
                    + "Run the version of Barnabas that wrote the state."
            ),
            var identity => identity,
        };

    public CopyStatus? ReadStatus() => Find(StateTopic.StatusKey, MirrorRecords.Default.CopyStatus);

    /// <summary>Returns the topics by their names at the source.</summary>
    public Dictionary<string, StoredTopic> ReadTopics() => Select(MirrorRecords.TopicPrefix, MirrorRecords.Default.StoredTopic);

    /// <summary>Returns the offsets that the mirror committed last, by group and target partition.</summary>
    public Dictionary<string, Dictionary<string, long>> ReadGroups() =>
        Select(MirrorRecords.GroupPrefix, MirrorRecords.Default.GroupOffsets);

    /// <summary>Returns the positions of a topic, in the order of its partitions.</summary>
    public List<StoredPosition> ReadPositions(string topic)
    {
        List<StoredPosition> positions = [];
        while (Find(MirrorRecords.GetPositionKey(topic, positions.Count), MirrorRecords.Default.StoredPosition) is { } position)
        {
            positions.Add(position);
        }

        return positions;
    }

    private T? Find<T>(string key, JsonTypeInfo<T> type)
        where T : class => entries.TryGetValue(key, out var value) ? StateTopic.Parse(ConnectorKind.Mirror, key, value, type) : null;

    private Dictionary<string, T> Select<T>(string prefix, JsonTypeInfo<T> type)
        where T : class =>
        entries
            .Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
            .ToDictionary(key => key[prefix.Length..], key => Find(key, type)!);
}
