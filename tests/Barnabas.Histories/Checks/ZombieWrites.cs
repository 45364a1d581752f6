using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>After a producer has taken over a transactional ID, no operation that a predecessor starts is accepted.</summary>
public static class ZombieWrites
{
    /// <summary>Finds acknowledged operations of fenced producers.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var takeovers = history
            .GetEntries(Operation.Init)
            .Where(init => init.Result == Outcome.Ok)
            .ToLookup(init => history.Clients[init.Who].TransactionalId);
        return from entry in history.Entries
            where entry.Op is Operation.Send or Operation.Offsets or Operation.Commit && entry.Result == Outcome.Ok && entry.Txn.Length > 0
            let client = history.Clients[entry.Who]
            let successor = takeovers[client.TransactionalId]
                .FirstOrDefault(init => init.From > client.From && init.Who != entry.Who && init.To < entry.From)
            where successor is not null
            select new Anomaly(
                nameof(ZombieWrites),
                $"a {entry.Op} of {entry.Txn} that {entry.Who} started at {entry.From} was accepted; "
                    + $"{successor.Who} had fenced it at {successor.To}"
            );
    }
}
