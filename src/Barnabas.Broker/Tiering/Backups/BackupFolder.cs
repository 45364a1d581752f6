using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Protocol;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>
/// Reads and writes the backups of one cluster, as JSON in gzip, whose checksum detects corruption. Every method blocks, and throws <see
/// cref="TieredStorageException"/>. Immutable.
/// </summary>
internal sealed class BackupFolder(IObjectStore store, StoreKeys keys, string clusterId, string? generation = null) : ICatalogStore
{
    /// <summary>The subfolder with each broker's <see cref="ClusterBackup"/>.</summary>
    public const string Brokers = "brokers/";

    private const string Suffix = ".v1.json.gz",
        Ancestors = "ancestors/",
        Catalogs = "catalogs/";
    private const int MaxBytes = 256 << 20;

    private readonly string _folder = generation is null ? $"{keys.Backups}{clusterId}/" : $"{keys.Generations}{clusterId}/{generation}/";

    public void Write(int brokerId, ClusterBackup backup) => Write(GetKey("brokers", brokerId), backup, BackupJson.Default.ClusterBackup);

    /// <summary>Replaces the positions of one partition of a coordinator's topic.</summary>
    public void Write(string topic, int partition, PositionBackup[] positions) =>
        Write(GetKey(topic, partition), positions, BackupJson.Default.PositionBackupArray);

    /// <summary>
    /// Returns the last backup of every broker that the cluster has ever had, with the latest metadata first. Throws if that is ambiguous.
    /// </summary>
    public List<ClusterBackup> ReadBrokers()
    {
        var found = (
            from each in store.List($"{_folder}brokers/")
            where each.Key.EndsWith(".json.gz", StringComparison.Ordinal)
            let backup = Read(each.Key, BackupJson.Default.ClusterBackup)
            where backup is not null
            orderby (backup.MetadataMs, backup.MetadataOffset, backup.TimeMs) descending
            select (Name: Path.GetFileName(each.Key), Backup: backup)
        ).ToList();

        // A start on old directories sets the offset back, and a corrected clock the time. Old settings could delete records.
        var descriptions = found.Select(each =>
            $"{each.Name} has the metadata offset {each.Backup.MetadataOffset} "
            + $"from {DateTimeOffset.FromUnixTimeMilliseconds(each.Backup.MetadataMs):u}"
        );
        return found.Exists(each => each.Backup.MetadataOffset > found[0].Backup.MetadataOffset)
            ? throw new TieredStorageException(
                $"the backups in {_folder}brokers/ of {store.Location} disagree: {string.Join(", ", descriptions)}. "
                    + "After an intended start on old directories, keep only those with the later times. Otherwise, keep only "
                    + "those with the higher offsets. Move the others out of the store"
            )
            : found.ConvertAll(each => each.Backup);
    }

    /// <summary>Returns the intact backup that a broker has written last, or null.</summary>
    public ClusterBackup? FindLatest() =>
        ListNames(Brokers)
            .Select(name => Read(_folder + Brokers + name, BackupJson.Default.ClusterBackup, isRequired: false))
            .MaxBy(backup => backup?.TimeMs);

    /// <summary>Returns one broker's backup, or null if it is missing or corrupt.</summary>
    public ClusterBackup? Find(int brokerId) => Read(GetKey("brokers", brokerId), BackupJson.Default.ClusterBackup, isRequired: false);

    /// <summary>Copies all objects. The brokers' backups are last, so a folder that has one is usable.</summary>
    public void CopyTo(BackupFolder target, Action onCopied)
    {
        foreach (var name in ListNames("").OrderBy(name => name.StartsWith(Brokers, StringComparison.Ordinal)))
        {
            if (store.FindLength(_folder + name) is { } length && (length == 0 || name.EndsWith(Suffix, StringComparison.Ordinal)))
            {
                var bytes = length == 0 ? [] : Download(_folder + name, length).ToArray();
                store.Put(target._folder + name, new MemorySource(bytes), bytes.Length);
                onCopied();
            }
        }
    }

    /// <summary>Deletes the brokers' backups, without which a restore does not use this folder.</summary>
    public void DeleteBrokers() => store.DeleteFolder(_folder + Brokers);

    /// <summary>Returns the positions of one partition of a coordinator's topic, or null if it has no backup.</summary>
    public PositionBackup[]? ReadPositions(string topic, int partition) =>
        Read(GetKey(topic, partition), BackupJson.Default.PositionBackupArray);

    /// <summary>Replaces the records of the schema registry.</summary>
    public void Write(IEnumerable<SchemaRecord> schemas) =>
        Write(GetKey(StateTopics.Schemas, 0), schemas, BackupJson.Default.IEnumerableSchemaRecord);

    /// <summary>Returns the records of the schema registry, or null if their backup is missing, or corrupt and not required.</summary>
    public SchemaRecord[]? ReadSchemas(bool isRequired = true) =>
        Read(GetKey(StateTopics.Schemas, 0), BackupJson.Default.SchemaRecordArray, isRequired);

    /// <summary>Returns the IDs of this cluster and of those that it was restored from, whose segments are its history.</summary>
    public List<string> ListLineage() => [clusterId, .. ListNames(Ancestors)];

    public void AddAncestor(string id) => store.Put(_folder + Ancestors + id, new MemorySource(Array.Empty<byte>()), 0);

    /// <inheritdoc/>
    public SegmentCatalog? ReadCatalog(Uuid topicId, int partition) =>
        Read(GetKey(Catalogs + topicId, partition), BackupJson.Default.SegmentCatalog, isRequired: false);

    /// <inheritdoc/>
    public void Write(RemotePartition partition, SegmentCatalog catalog) =>
        Write(GetKey(Catalogs + partition.TopicId, partition.Index), catalog, BackupJson.Default.SegmentCatalog);

    public List<(Uuid TopicId, int Index)> ListCatalogs()
    {
        HashSet<(Uuid, int)> found = [];
        foreach (var name in ListNames(Catalogs))
        {
            if (
                name.Split('/', '.') is [var topic, var number, ..]
                && Uuid.TryParse(topic, out var id)
                && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            )
            {
                found.Add((id, index));
            }
        }

        return [.. found];
    }

    /// <inheritdoc/>
    public void DeleteCatalogs(Uuid topicId) => store.DeleteFolder($"{_folder}{Catalogs}{topicId}/");

    private List<string> ListNames(string subfolder) => store.ListNames(_folder + subfolder);

    private string GetKey(string name, int number) => $"{_folder}{name}/{number}{Suffix}";

    private void Write<T>(string key, T value, JsonTypeInfo<T> type)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest, leaveOpen: true))
        {
            JsonSerializer.Serialize(gzip, value, type);
        }

        store.Put(key, new MemorySource(bytes.GetBuffer().AsMemory(0, (int)bytes.Length)), bytes.Length);
    }

    private T? Read<T>(string key, JsonTypeInfo<T> type, bool isRequired = true)
        where T : class
    {
        if (store.FindLength(key) is not { } length)
        {
            return null;
        }

        try
        {
            using var gzip = new GZipStream(Download(key, length), CompressionMode.Decompress);
            return JsonSerializer.Deserialize(gzip, type) ?? throw new JsonException();
        }
        catch (Exception e) when (e is JsonException or InvalidDataException)
        {
            return !isRequired
                ? null
                : throw new TieredStorageException(
                    $"{key} in {store.Location} is corrupt, or from a later release; move it elsewhere to restore without it"
                );
        }
    }

    // A broker that still runs may replace the object with a larger one, so only a read that leaves space in its buffer is complete.
    private MemoryStream Download(string key, long length)
    {
        while (key.EndsWith(Suffix, StringComparison.Ordinal) && length <= MaxBytes)
        {
            var bytes = new byte[(2 * length) + 1];
            length = store.Read(key, 0, bytes);
            if (length < bytes.Length)
            {
                return new(bytes, 0, (int)length);
            }
        }

        throw new InvalidDataException();
    }
}

/// <summary>The serializer of backups. Thread-safe.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    Converters = [typeof(UuidConverter)]
)]
[JsonSerializable(typeof(ClusterBackup))]
[JsonSerializable(typeof(SchemaRecord[]))]
[JsonSerializable(typeof(IEnumerable<SchemaRecord>))]
[JsonSerializable(typeof(SegmentCatalog))]
[JsonSerializable(typeof(PositionBackup[]))]
internal sealed partial class BackupJson : JsonSerializerContext
{
    private sealed class UuidConverter : JsonConverter<Uuid>
    {
        public override Uuid Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Base.Uuid.TryParse(reader.GetString() ?? "", out var id) ? id : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, Uuid value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }
}
