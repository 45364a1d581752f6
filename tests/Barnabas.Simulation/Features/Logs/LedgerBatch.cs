using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Schedules;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>A batch as it was first committed, and what one cluster knows about it. Owned by its ledger.</summary>
internal sealed class LedgerBatch(byte[] bytes, LoggedBatch batch)
{
    private List<TextRecord>? _records;

    public byte[] Bytes => bytes;

    public LoggedBatch Batch => batch;

    /// <summary>The leader epoch in this cluster. Null for a mirrored batch that no replica has shown yet.</summary>
    public int? LeaderEpoch { get; set; }

    /// <summary>False if the batch's transaction was aborted, and null while it is open.</summary>
    public bool? IsCommitted { get; set; }

    /// <summary>The outcome in a marker that some replica has, even if the marker is not committed.</summary>
    public bool? Decision { get; set; }

    /// <summary>The records with their headers. A marker has none.</summary>
    public List<TextRecord> Records =>
        _records ??= RecordBatchHeader.TryRead(bytes, out var header) && !header.IsControl ? TextRecord.Decode(bytes, header) : [];
}

/// <summary>A record of a <see cref="LedgerBatch"/>.</summary>
internal readonly record struct LedgerRecord(long Offset, TextRecord Record, bool? IsCommitted);
