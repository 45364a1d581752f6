using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>The pending tables that a snapshot cannot read. They wait, and appear in the status. Owned by a session's gate.</summary>
internal sealed class UnreadableTables(Activation activation, SnapshotLedger tables)
{
    private readonly Dictionary<TableName, (string Error, long RetryMs)> _waiting = [];

    /// <summary>Returns the pending tables to try now. Those that have not failed come first.</summary>
    public IEnumerable<TableName> SelectDue() =>
        tables
            .Pending.Where(table => !_waiting.ContainsKey(table))
            .Concat(
                from entry in _waiting
                where entry.Value.RetryMs <= Environment.TickCount64 && tables[entry.Key].Stage == TableStage.Pending
                orderby entry.Value.RetryMs
                select entry.Key
            );

    /// <summary>Applies the result of a check of some tables.</summary>
    public void Update(IEnumerable<TableName> tried, IReadOnlyDictionary<TableName, Finding> problems)
    {
        foreach (var table in tried)
        {
            _waiting.Remove(table, out var previous);
            if (problems.TryGetValue(table, out var problem))
            {
                var error = $"the snapshot of {table} waits, because {problem}";
                _waiting[table] = (error, Environment.TickCount64 + activation.Limits.DiscoveryIntervalMs);
                if (error != previous.Error)
                {
                    activation.Log.Warning(error);
                }
            }
        }

        Report();
    }

    /// <summary>Forgets the tables that no longer need a snapshot.</summary>
    public void Prune()
    {
        if (_waiting.Count > 0 && _waiting.Keys.Any(table => tables[table].Stage != TableStage.Pending))
        {
            _waiting.Keys.Where(table => tables[table].Stage != TableStage.Pending).ToList().ForEach(table => _waiting.Remove(table));
            Report();
        }
    }

    private void Report() =>
        activation.Status.SetSnapshotErrors(_waiting.Values.Select(entry => entry.Error).Order(StringComparer.Ordinal));
}
