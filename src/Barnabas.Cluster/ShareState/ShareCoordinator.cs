using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.ShareState;

/// <summary>The <c>share.coordinator.*</c> settings, with Kafka's defaults. Immutable.</summary>
/// <param name="UpdatesPerSnapshot">The number of updates after which a write stores a snapshot.</param>
/// <param name="WriteTimeoutMs">How long a request waits for replication.</param>
/// <param name="ColdSnapshotIntervalMs">The age at which a snapshot is written again, so that the log before it can be deleted.</param>
/// <param name="PruneIntervalMs">The interval between deletions of obsolete records.</param>
public sealed record ShareCoordinatorConfig(
    int UpdatesPerSnapshot = 500,
    int WriteTimeoutMs = 5_000,
    int ColdSnapshotIntervalMs = 300_000,
    int PruneIntervalMs = 300_000
);

/// <summary>
/// The stored state of the share partitions in one partition of <c>__share_group_state</c>. Owned by that partition's shard.
/// </summary>
public sealed class ShareCoordinator(ShareCoordinatorConfig config, Loop loop, Func<MetadataImage> image) : IStateMachine<ShareStateRecord>
{
    private const int EntryBytes = 256,
        RangeBytes = 48;

    private readonly Dictionary<SharePartitionKey, Entry> _entries = [];

    /// <summary>Writes snapshots and trims the log. Set once, before the first load.</summary>
    public ShareStateTrimmer? Trimmer { get; set; }

    /// <summary>The share partitions that have state.</summary>
    public IReadOnlyCollection<SharePartitionKey> Keys => _entries.Keys;

    internal ShareCoordinatorConfig Config => config;

    internal Loop Loop => loop;

    /// <summary>Returns the state of a share partition, or null if it is not initialized.</summary>
    public ShareState? Find(SharePartitionKey key) => _entries.GetValueOrDefault(key)?.State;

    /// <inheritdoc/>
    public void Replay(in ShareStateRecord record, long offset)
    {
        if (record.Value is not { } value)
        {
            _entries.Remove(record.Key);
        }
        else if (!_entries.TryGetValue(record.Key, out var entry))
        {
            // The first record is an update if its snapshot has been trimmed. A later snapshot or tombstone then replaces it.
            _entries.Add(
                record.Key,
                new Entry
                {
                    State = value,
                    SnapshotOffset = offset,
                    HighestLeaderEpoch = value.LeaderEpoch,
                }
            );
        }
        else
        {
            entry.HighestLeaderEpoch = Math.Max(entry.HighestLeaderEpoch, value.LeaderEpoch);
            (entry.State, entry.SnapshotOffset, entry.UpdateCount) = record.IsUpdate
                ? (entry.State.Apply(value), entry.SnapshotOffset, entry.UpdateCount + 1)
                : (value, offset, 0);
        }

        Trimmer?.OnRecord();
    }

    /// <inheritdoc/>
    public void Reset()
    {
        _entries.Clear();
        _entries.TrimExcess();
    }

    /// <inheritdoc/>
    public void OnLoaded(long nowMs) { }

    /// <inheritdoc/>
    public void OnUnloaded(ErrorCode error) => Trimmer?.Stop();

    /// <summary>Estimates the memory of all share partitions.</summary>
    public StateSize Measure() => new(_entries.Sum(each => Measure(each.Key) + ((long)each.Value.State.Ranges.Count * RangeBytes)));

    /// <summary>Estimates the memory of a share partition without records in flight.</summary>
    internal static long Measure(SharePartitionKey key) => EntryBytes + StateSize.Measure(key.GroupId);

    internal Entry? FindEntry(SharePartitionKey key) => _entries.GetValueOrDefault(key);

    internal bool IsInMetadata(SharePartitionKey key) => image().Topics.Find(key.TopicId)?.Find(key.Partition) is not null;

    /// <summary>Returns the first offset that a replay needs, which is that of the oldest current snapshot.</summary>
    internal long GetFirstNeededOffset(long endOffset) =>
        _entries.Count == 0 ? endOffset : _entries.Values.Min(entry => entry.SnapshotOffset);

    /// <summary>A share partition's state and its place in the log. Owned by the coordinator.</summary>
    internal sealed class Entry
    {
        public required ShareState State { get; set; }

        public required long SnapshotOffset { get; set; }

        /// <summary>The epoch that fences leaders. Unlike the epoch in the state, it survives a new initialization.</summary>
        public required int HighestLeaderEpoch { get; set; }

        public int UpdateCount { get; set; }
    }
}
