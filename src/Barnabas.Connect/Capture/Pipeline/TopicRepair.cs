using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Schedules a snapshot of each table whose topic lacks records that the position has passed. Owned by an activation.</summary>
internal sealed class TopicRepair(Activation activation)
{
    /// <summary>Returns true if it has committed changes of the state.</summary>
    /// <exception cref="ConnectException">Records are missing, and <c>snapshot</c> forbids reading their table again.</exception>
    public async Task<bool> RunAsync(StoredState state, CancellationToken cancellationToken)
    {
        var tails = state.ReadTails();
        if (tails.Count == 0)
        {
            return false;
        }

        // The topic of a table that is no longer captured may have been deleted on purpose.
        var stored = state.ReadTables();
        var captured = stored.Where(table => table.Stage != TableStage.Gone).Select(table => table.Name).ToList();
        var tablesByTopic = captured.ToLookup(table => GetTopic(table, ChangeKind.Insert));
        var topics = captured.Select(table => GetTopic(table, ChangeKind.Ddl)).Concat(tablesByTopic.Select(topic => topic.Key)).ToHashSet();
        var lost = await new TailCheck(activation.Admin, activation.Clients, activation.Log)
            .FindLostAsync(tails.FindAll(tail => topics.Contains(tail.Topic)), cancellationToken);
        if (lost.Count == 0)
        {
            return false;
        }

        var ledger = new SnapshotLedger(stored, activation.Settings.Snapshot);
        foreach (var tail in lost.DistinctBy(tail => tail.Topic))
        {
            var tables = tablesByTopic[tail.Topic].ToList();
            var problem = $"Partition {tail.Partition} of the topic {tail.Topic} lacks the record that the capture committed at offset "
                + $"{tail.Offset}. A failover of Kafka has lost records, or the topic was deleted.";
            if (!tables.TrueForAll(ledger.TryRepeat))
            {
                throw new ConnectException(
                    $"{problem} Run 'barnabas capture reset FILE --to snapshot --execute' to read the tables again. To continue without "
                    + $"the records, use --to '{state.ReadCheckpoint()!.Position}'.");
            }

            activation.Log.Warning(tables.Count == 0
                ? $"{problem} The topic may lack DDL statements."
                : $"{problem} The capture takes a new snapshot of {string.Join(", ", tables)}.");
        }

        ledger.WriteChanges(activation.Writer);
        lost.ForEach(tail => activation.Writer.SetState(tail.Key, null));
        await activation.Writer.CommitAsync();
        return true;
    }

    private string? GetTopic(TableName table, ChangeKind kind) =>
        activation.Encoder.Route(new Change { Kind = kind, Table = new Table(table, [], []) })?.Name;
}
