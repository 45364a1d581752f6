using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline.State;

/// <summary>The entry from which a capture resumes.</summary>
/// <param name="Identity">The identity of the database.</param>
/// <param name="Position">The position after the last database transaction that is completely published.</param>
/// <param name="Sequence">The <c>barnabas.seq</c> of the last record.</param>
internal sealed record StoredCheckpoint(string Identity, string Position, long Sequence)
{
    public const int CurrentVersion = 1;

    public int Version { get; init; } = CurrentVersion;

    /// <summary>
    /// The changes of split transactions that are already published, by transaction ID and table. Counting by table keeps the numbers
    /// valid if the table filter changes. A second transaction appears only if a failover has changed the order of the log.
    /// </summary>
    public Dictionary<string, Dictionary<string, long>>? Split { get; init; }

    /// <summary>The <see cref="Sources.SourcePosition.Fingerprint"/> of the position.</summary>
    public string? Fingerprint { get; init; }

    /// <summary>True if the tables of the next listing need no snapshot, because the first start was a reset to a position.</summary>
    public bool SkipsSnapshot { get; init; }

    /// <summary>True if a reset has requested a snapshot, which also applies to the new tables of the next listing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ForcesSnapshot { get; init; }
}

/// <summary>The settings with which the capture last started.</summary>
/// <param name="Exclusions">The entries of <c>tables.exclude</c>, <c>columns.exclude</c> and the masks. A reset empties the list.</param>
/// <param name="Format">The format, or null if the capture has been reset but has never run.</param>
internal sealed record StoredSettings(string[] Exclusions, CaptureFormat? Format = null)
{
    /// <summary>True from a reset without a snapshot until the next start, which may take over from a predecessor.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRepositioned { get; init; }
}

/// <summary>The last record that the capture has committed to a partition.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
/// <param name="Sequence">The <c>barnabas.seq</c> of the record.</param>
internal sealed record StoredTail(string Topic, int Partition, long Offset, long Sequence)
{
    [JsonIgnore]
    public string Key => $"{StateRecords.TailPrefix}{Topic}/{Partition}";
}

/// <summary>The Avro schema that the capture has used last for a subject.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Id">The schema's ID.</param>
/// <param name="Hash">A hash of the schema's text.</param>
internal sealed record StoredSchema(string Subject, int Id, string Hash)
{
    [JsonIgnore]
    public string Key => StateRecords.SchemaPrefix + Subject;
}

/// <summary>Whether a table needs a snapshot.</summary>
internal enum TableStage
{
    Pending,
    Done,

    /// <summary>The table was dropped or deselected. Its topic may have stale rows, which matters if the table returns.</summary>
    Gone,
}

/// <summary>The entry of one table.</summary>
internal sealed record StoredTable(string Schema, string Table, TableStage Stage)
{
    /// <summary>True if a truncation must precede the next row of the snapshot.</summary>
    public bool TruncatesFirst { get; init; }

    /// <summary>The key of the last row that the snapshot has published.</summary>
    public string? AfterKey { get; init; }

    public long Rows { get; init; }

    /// <summary>The <see cref="Capture.Rows.Table.KeyDefinition"/> of the rows in the table's topic, or null if it is not known.</summary>
    public string? KeyDefinition { get; init; }

    [JsonIgnore]
    public TableName Name => new(Schema, Table);

    /// <summary>Returns the entry that replaces the rows in the table's topic.</summary>
    public static StoredTable Repeat(TableName name) => new(name.Schema, name.Name, TableStage.Pending) { TruncatesFirst = true };
}

/// <summary>The keys and the JSON values of the state topic. Stateless.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(StoredCheckpoint))]
[JsonSerializable(typeof(StoredTable))]
[JsonSerializable(typeof(StoredSettings))]
[JsonSerializable(typeof(StoredTail))]
[JsonSerializable(typeof(StoredSchema))]
[JsonSerializable(typeof(InheritedKey))]
[JsonSerializable(typeof(CaptureStatus))]
internal sealed partial class StateRecords : JsonSerializerContext
{
    public const string CheckpointKey = "checkpoint";
    public const string SettingsKey = "settings";
    public const string TailPrefix = "tail/";
    public const string SchemaPrefix = "schema/";
    public const string InheritedPrefix = "key/";
    public const string TablePrefix = "table/";
    public const string SourcePrefix = "source/";

    public static string GetKey(TableName table) => $"{TablePrefix}{Uri.EscapeDataString(table.Schema)}/{Uri.EscapeDataString(table.Name)}";

    public static string GetKey(InheritedKey key) => $"{InheritedPrefix}{key.Topic}/{key.Table}";

    public static byte[] Write(InheritedKey value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.InheritedKey);

    public static byte[] Write(StoredCheckpoint value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.StoredCheckpoint);

    public static byte[] Write(StoredTable value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.StoredTable);

    public static byte[] Write(StoredSettings value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.StoredSettings);

    public static byte[] Write(StoredTail value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.StoredTail);

    public static byte[] Write(StoredSchema value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.StoredSchema);

    public static byte[] Write(CaptureStatus value) => JsonSerializer.SerializeToUtf8Bytes(value, Default.CaptureStatus);

    /// <summary>Writes the checkpoint and the source's state of a first start or a reset.</summary>
    public static void WriteStart(TransactionWriter writer, StoredCheckpoint checkpoint, IReadOnlyDictionary<string, byte[]> sourceState)
    {
        writer.SetState(CheckpointKey, Write(checkpoint));
        foreach (var (key, value) in sourceState)
        {
            writer.SetState(SourcePrefix + key, value);
        }
    }

    /// <exception cref="ConnectException">The value is not what this version writes.</exception>
    public static T Read<T>(string key, byte[] value, JsonTypeInfo<T> type) => StateTopic.Parse(ConnectorKind.Capture, key, value, type);
}
