using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Schemas;

/// <summary>
/// The transactions that other writers have run on <c>_schemas</c>. Their records must apply in the order of offsets, as they do for
/// compaction. One replay therefore finds the committed batches, and a second applies them. Owned by one pass.
/// </summary>
internal sealed class SchemaTransactions
{
    private readonly Dictionary<long, List<long>> _openBatches = [];
    private readonly HashSet<long> _committedBatches = [];

    /// <summary>Whether the replay has skipped a batch whose commit it has found since.</summary>
    public bool NeedsReplay { get; private set; }

    public void BeginReplay()
    {
        _openBatches.Clear();
        NeedsReplay = false;
    }

    /// <summary>Notes the next batch, and returns whether its records are known to be committed.</summary>
    public bool Admit(in RecordBatchHeader header, RecordReader records)
    {
        if (!header.IsTransactional || _committedBatches.Contains(header.BaseOffset))
        {
            return true;
        }

        if (!header.IsControl)
        {
            _openBatches.TryAdd(header.ProducerId, []);
            _openBatches[header.ProducerId].Add(header.BaseOffset);
        }
        else if (_openBatches.Remove(header.ProducerId, out var batches) && IsCommit(records))
        {
            _committedBatches.UnionWith(batches);
            NeedsReplay = true;
        }

        return false;
    }

    private static bool IsCommit(RecordReader records) =>
        records.TryRead(out var marker) && ControlRecords.TryReadType(marker.Key, out var type) && type == ControlRecordType.Commit;
}
