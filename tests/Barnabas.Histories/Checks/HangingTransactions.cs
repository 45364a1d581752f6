using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>After every transactional ID has been fenced, the last stable offset reaches the log end offset.</summary>
public static class HangingTransactions
{
    /// <summary>Finds partitions that read_committed consumers cannot read to the end.</summary>
    public static IEnumerable<Anomaly> Find(History history) =>
        from log in history.ReadCommitted
        where log.Value.Position < log.Value.End
        select new Anomaly(
            nameof(HangingTransactions),
            $"read_committed consumers stop at {log.Key}@{log.Value.Position}, but the log ends at {log.Value.End}"
        );
}
