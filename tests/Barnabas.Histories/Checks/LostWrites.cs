using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// An acknowledged record is in the log at its acknowledged offset, and is visible to all consumers if its transaction committed.
/// </summary>
public static class LostWrites
{
    /// <summary>Finds missing acknowledged records, and records that a copier skipped.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        foreach (var send in history.Sends.Values.Where(send => send.Result == Outcome.Ok))
        {
            // Records after a hanging transaction are not readable yet. That is reported as a separate anomaly.
            var mustBeVisible =
                send.Offset < History.GetLog(history.ReadCommitted, send.Partition).Position
                && (send.Txn.Length == 0 || history.Transactions[send.Txn].Fate == Fate.Committed);
            if (
                !History.IsInFinalLog(history.ReadUncommitted, send)
                || (mustBeVisible && !History.IsInFinalLog(history.ReadCommitted, send))
            )
            {
                var found = History.GetLog(mustBeVisible ? history.ReadCommitted : history.ReadUncommitted, send.Partition).At(send.Offset)
                    ?? "nothing";
                yield return new Anomaly(
                    nameof(LostWrites),
                    $"{send.Value} of {send.Who} was acknowledged at {send.To} for {send.Partition}@{send.Offset}, "
                        + $"but the log has {found}"
                );
            }
        }

        foreach (var copies in Copies.From(history))
        {
            foreach (var source in copies.Consumed.Where(source => !copies.BySource.ContainsKey(source)))
            {
                yield return new Anomaly(nameof(LostWrites), $"{copies.Group} committed an offset past {source} without copying it");
            }
        }
    }
}
