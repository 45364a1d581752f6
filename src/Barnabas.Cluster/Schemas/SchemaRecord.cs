using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Schemas;

/// <summary>A record of <c>_schemas</c>. A null value is a tombstone. Immutable.</summary>
public sealed record SchemaRecord(byte[] Key, byte[]? Value)
{
    public static SchemaRecord Create(SchemaKey key, Action<Utf8JsonWriter> writeFields) =>
        new(key.ToBytes(), SchemaJson.WriteObject(writeFields));

    /// <summary>Creates the record that keeps compaction from freeing an ID. See <see cref="SchemaState.Writer"/>.</summary>
    public static SchemaRecord CreateHighestId(int id, string writer) => Create(SchemaKey.HighestId, json =>
        {
            json.WriteNumber("id", id);
            json.WriteString("writer", writer);
        });

    public static byte[] CreateBatch(IEnumerable<SchemaRecord> records, long nowMs)
    {
        using var output = new ByteWriter();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions());
        foreach (var (key, value) in records)
        {
            batch.Append(nowMs, key, value);
        }

        batch.End();
        return output.Written.ToArray();
    }

    /// <summary>Returns false for an invalid value of a registry's key, with which compaction must not replace a valid one.</summary>
    public static bool Supersedes(Record record)
    {
        var key = record.Key.Span.ToArray();
        try
        {
            return SchemaKey.Parse(key) is null || SchemaState.FindProblem(new(key, record.Value.ToArray())) is null;
        }
        catch (MalformedException)
        {
            return true;
        }
    }

    /// <summary>Returns the stored version, or null if the record has another effect, is invalid or has an unusual key.</summary>
    public SchemaVersion? TryParseVersion()
    {
        try
        {
            return Value is not null && SchemaKey.TryParseUsual(Key) is { } key ? SchemaVersion.Parse(key, Value) : null;
        }
        catch (MalformedException)
        {
            return null;
        }
    }
}
