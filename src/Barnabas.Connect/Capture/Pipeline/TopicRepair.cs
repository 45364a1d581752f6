using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Schedules a snapshot of each table whose topic lacks records that the position has passed. Owned by an activation.</summary>
internal sealed class TopicRepair(Activation activation)
{
    /// <summary>Returns true if it has committed changes of the state.</summary>
    /// <exception cref="ConnectException">Records are missing, and <c>snapshot</c> forbids reading their table again.</exception>
    public async Task<bool> RunAsync(StoredState state, CancellationToken cancellationToken)
    {
        var losses = await new TailCheck(activation.Admin, activation.Clients, activation.Log).FindLossesAsync(
            state,
            activation.Encoder,
            cancellationToken
        );
        if (losses.Count == 0)
        {
            return false;
        }

        var ledger = new SnapshotLedger(state.ReadTables(), activation.Settings.Snapshot);
        foreach (var finding in Repair(losses, ledger, state))
        {
            activation.Log.Warning(finding.IsError ? throw new ConnectException($"{finding}.") : $"{finding}.");
        }

        ledger.WriteChanges(activation.Writer);
        losses.ForEach(loss => StoredState.RemoveTail(activation.Writer, loss.Tail));
        await activation.Writer.CommitAsync();
        return true;
    }

    /// <summary>Schedules the snapshots in a ledger, and returns a finding for each topic. A forbidden repair is an error.</summary>
    public static List<Finding> Repair(List<LostTail> losses, SnapshotLedger ledger, StoredState state)
    {
        List<Finding> findings = [];
        foreach (var (tail, tables, hasOutboxEvents) in losses.DistinctBy(loss => loss.Tail.Topic))
        {
            var isRepaired = !hasOutboxEvents && tables.TrueForAll(table => ledger.TryRepeat(table));
            var reset = hasOutboxEvents
                ? "Run 'barnabas capture reset FILE --execute' with --to and an earlier binlog position to repeat the outbox's events, "
                    + "or with --to snapshot to publish the rows that the tables still have"
                : "Run 'barnabas capture reset FILE --to snapshot --execute' to read the tables again";
            var outcome =
                !isRepaired ? $"{reset}. To continue without the records, use --to '{state.ReadCheckpoint()!.Position}'"
                : tables.Count == 0 ? "The topic may lack DDL statements"
                : $"The capture takes a new snapshot of {string.Join(", ", tables)}";
            findings.Add(
                new Finding(
                    !isRepaired,
                    $"Partition {tail.Partition} of the topic {tail.Topic} lacks the record that the capture committed at offset "
                        + $"{tail.Offset}. A failover of Kafka has lost records, or the topic was deleted. {outcome}"
                )
            );
        }

        return findings;
    }
}
