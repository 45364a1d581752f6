using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline.State;

/// <summary>The committed entries of the state topic at one offset. Immutable.</summary>
internal sealed class StoredState(IReadOnlyDictionary<string, byte[]> entries)
{
    private const string TopicPrefix = "topic/";

    public static StoredState Empty { get; } = new(new Dictionary<string, byte[]>());

    /// <summary>Returns the checkpoint, or null before the first start.</summary>
    /// <exception cref="ConnectException">A newer version wrote the checkpoint, or the checkpoint was removed.</exception>
    public StoredCheckpoint? ReadCheckpoint()
    {
        if (!entries.TryGetValue(StateRecords.CheckpointKey, out var value))
        {
            // A first start here would continue at the end of the log, although the tables count as read.
            return ReadTables().Count == 0
                ? null
                : throw new ConnectException("The state topic lists tables but has no position. Start over with barnabas capture delete.");
        }

        var checkpoint = StateRecords.Read(StateRecords.CheckpointKey, value, StateRecords.Default.StoredCheckpoint);
        return checkpoint.Version == StoredCheckpoint.CurrentVersion
            ? checkpoint
            : throw new ConnectException(
                $"The state topic has format {checkpoint.Version}, but this program reads format {StoredCheckpoint.CurrentVersion}. "
                    + "Run the version of Barnabas that wrote the state."
            );
    }

    /// <summary>Returns the checkpoint in the form of its source, or null before the first start.</summary>
    public SourceCheckpoint? ReadSourceCheckpoint(ISource source) =>
        ReadCheckpoint() is not { } stored
            ? null
            : new SourceCheckpoint(stored.Identity, source.ParsePosition(stored.Position, stored.Fingerprint), ReadSourceState())
            {
                SplitTransactions = [.. stored.Split?.Keys.AsEnumerable() ?? []],
            };

    public bool HasCheckpoint => entries.ContainsKey(StateRecords.CheckpointKey);

    /// <summary>False before the first start, also after a reset has set the first position.</summary>
    public bool HasRun => HasCheckpoint && ReadSettings() is not { Format: null };

    public CaptureStatus? ReadStatus() =>
        entries.TryGetValue(StateTopic.StatusKey, out var value)
            ? StateRecords.Read(StateTopic.StatusKey, value, StateRecords.Default.CaptureStatus)
            : null;

    /// <summary>Returns null before the first start, and for a state that predates the entry.</summary>
    public StoredSettings? ReadSettings() =>
        entries.TryGetValue(StateRecords.SettingsKey, out var value)
            ? StateRecords.Read(StateRecords.SettingsKey, value, StateRecords.Default.StoredSettings)
            : null;

    public List<StoredTail> ReadTails() =>
        [.. Select(StateRecords.TailPrefix).Select(entry => StateRecords.Read(entry.Key, entry.Value, StateRecords.Default.StoredTail))];

    /// <summary>Removes a tail, but keeps the name of its topic for <see cref="ReadDataTopics"/>.</summary>
    public static void RemoveTail(TransactionWriter writer, StoredTail tail)
    {
        writer.SetState(tail.Key, null);
        writer.SetState(TopicPrefix + tail.Topic, "{}"u8.ToArray());
    }

    /// <summary>Returns the topics to which the capture has committed records.</summary>
    public IEnumerable<string> ReadDataTopics() =>
        ReadTails().Select(tail => tail.Topic).Union(Select(TopicPrefix).Select(entry => entry.Key[TopicPrefix.Length..]));

    public List<StoredSchema> ReadSchemas() =>
        [
            .. Select(StateRecords.SchemaPrefix)
                .Select(entry => StateRecords.Read(entry.Key, entry.Value, StateRecords.Default.StoredSchema)),
        ];

    public List<InheritedKey> ReadInheritedKeys() =>
        [
            .. Select(StateRecords.InheritedPrefix)
                .Select(entry => StateRecords.Read(entry.Key, entry.Value, StateRecords.Default.InheritedKey)),
        ];

    public List<StoredTable> ReadTables() =>
        [.. Select(StateRecords.TablePrefix).Select(entry => StateRecords.Read(entry.Key, entry.Value, StateRecords.Default.StoredTable))];

    public Dictionary<string, byte[]> ReadSourceState() =>
        Select(StateRecords.SourcePrefix).ToDictionary(entry => entry.Key[StateRecords.SourcePrefix.Length..], entry => entry.Value);

    private IEnumerable<KeyValuePair<string, byte[]>> Select(string prefix) =>
        entries.Where(entry => entry.Key.StartsWith(prefix, StringComparison.Ordinal));
}
