using System.Collections.Immutable;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.ControllerClient;

/// <summary>The names of topics that were deleted within the last minute. Written by the metadata loop; any thread may read it.</summary>
public sealed class RecentlyDeletedTopics(IClock clock) : IMetadataSubscriber
{
    private const long RetentionUs = 60_000_000;

    private ImmutableDictionary<string, long> _deletedUs = ImmutableDictionary<string, long>.Empty;
    private long _nextExpiryUs;

    /// <summary>Returns whether a topic with this name was deleted recently.</summary>
    public bool Contains(string name) =>
        Volatile.Read(ref _deletedUs).TryGetValue(name, out var deletedUs) && clock.MonotonicUs - deletedUs < RetentionUs;

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        var names = _deletedUs;
        var nowUs = clock.MonotonicUs;
        if (nowUs >= _nextExpiryUs)
        {
            names = names.RemoveRange(names.Where(entry => nowUs - entry.Value >= RetentionUs).Select(entry => entry.Key));
            _nextExpiryUs = nowUs + RetentionUs;
        }

        foreach (var id in delta.ChangedTopics)
        {
            if (delta.After.Topics.Find(id) is null && delta.Before.Topics.Find(id) is { } deleted)
            {
                names = names.SetItem(deleted.Name, nowUs);
            }
        }

        Volatile.Write(ref _deletedUs, names);
    }
}
