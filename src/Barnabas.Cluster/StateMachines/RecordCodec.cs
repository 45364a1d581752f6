using Barnabas.Base;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// Encodes and decodes a state machine's records in its partition's log. Writing is owned by the state machine's loop; reading is pure and
/// thread-safe.
/// </summary>
public abstract class RecordCodec<TRecord>
    where TRecord : class
{
    /// <summary>Returns the batch options for the records of one decision.</summary>
    public virtual BatchOptions GetBatchOptions(ReadOnlySpan<TRecord> records) => new();

    /// <summary>Adds one record to the open batch.</summary>
    public abstract void Write(TRecord record, long nowMs, RecordBatchBuilder batch);

    /// <summary>Decodes one record of a data batch. Returns null for a record that the state machine ignores.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema of their type and version.</exception>
    public abstract TRecord? Read(in Record record, in RecordBatchHeader header);

    /// <summary>Returns the record that represents a transaction marker, or null if the state machine ignores markers.</summary>
    public virtual TRecord? ReadTransactionEnd(long producerId, bool isCommit) => null;
}
