using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Doctor;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas txn</c>: shows transactions, and ends those that hang. Stateless.</summary>
internal static class TransactionCommands
{
    /// <summary>The command, with those below it.</summary>
    public static Command New() => new("txn", "Shows transactions, and ends those that hang") { List(), Describe(), Abort() };

    private static Command List()
    {
        var format = AdminCommand.Format();
        return AdminCommand.New("list", "Lists the transactional ids, and since when each has a transaction open", [format], async (admin, parsed, cancel) =>
        {
            var found = await admin.Transactions.ListAsync(cancel).ConfigureAwait(false);
            var open = await Task.WhenAll(found.Where(each => IsOpen(each.State)).Select(each => admin.Transactions.DescribeAsync(each.Id, cancel))).ConfigureAwait(false);
            var table = new Table("transaction", "state", "producer", "open since", "partitions");
            foreach (var each in found)
            {
                var info = open.FirstOrDefault(info => info.Id == each.Id);
                table.Add(each.Id, $"{each.State}", each.ProducerId, RecordTime.Text(info?.Started), info?.Partitions.Count);
            }

            AdminCommand.Print(table, parsed.GetValue(format));
        });
    }

    private static Command Describe()
    {
        var (name, format) = (new Argument<string>("transaction") { Description = "Its transactional.id" }.OfTransactions(), AdminCommand.Format());
        return AdminCommand.New("describe", "Shows where a transaction has written", [name, format], async (admin, parsed, cancel) =>
        {
            var info = await KnownNames.OfTransactionAsync(admin, parsed.GetValue(name)!, admin.Transactions.DescribeAsync, cancel).ConfigureAwait(false);
            Console.Error.WriteLine($"{info.Id}: {info.State}, producer {info.ProducerId} with epoch {info.ProducerEpoch}"
                + (info.Started is null ? "" : $", open since {RecordTime.Text(info.Started)}, at most for {info.Timeout.TotalSeconds} s"));
            AdminCommand.Print(await PartitionsAsync(admin, info, cancel).ConfigureAwait(false), parsed.GetValue(format));
        });
    }

    private static Command Abort()
    {
        var name = new Argument<string?>("transaction") { Description = "Its transactional.id; its producer cannot go on then", Arity = ArgumentArity.ZeroOrOne }.OfTransactions();
        var topic = new Option<string?>("--topic") { Description = "In place of an id: those that hang in a topic because no coordinator knows them" };
        var execute = AdminCommand.Execute();
        return AdminCommand.New("abort", "Ends a transaction that hangs: readers of committed records wait behind it", [name, topic, execute], (admin, parsed, cancel) =>
            (parsed.GetValue(name), parsed.GetValue(topic)) switch
            {
                ({ } id, null) => AbortAsync(admin, id, plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancel), cancel),
                (null, { } hangsIn) =>
                    AbortLostAsync(admin, hangsIn, plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancel), cancel),
                _ => throw new ArgumentException("txn abort takes the transactional.id that 'barnabas txn list' shows, or --topic"),
            });
    }

    private static async Task AbortAsync(Admin admin, string id, Func<Table, Task<bool>> confirm, CancellationToken cancel)
    {
        var info = await KnownNames.OfTransactionAsync(admin, id, admin.Transactions.DescribeAsync, cancel).ConfigureAwait(false);
        if (info.State != TransactionState.Ongoing)
        {
            throw new ArgumentException($"{id} has no transaction open: its last one is in the state {info.State}");
        }

        if (await confirm(await PartitionsAsync(admin, info, cancel).ConfigureAwait(false)).ConfigureAwait(false))
        {
            await admin.Transactions.FenceAsync(id, cancel).ConfigureAwait(false);
            Console.Error.WriteLine("aborted");
        }
    }

    private static async Task AbortLostAsync(Admin admin, string topic, Func<Table, Task<bool>> confirm, CancellationToken cancel)
    {
        var lost = await LostTransactions.FindAsync(admin, await KnownTopic.FindAsync(admin, topic, cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
        if (lost.Count == 0)
        {
            Console.Error.WriteLine($"no transaction hangs in {topic}; 'barnabas txn list' shows those that are open by right");
            return;
        }

        var table = new Table("topic", "partition", "producer", "first offset", "last written");
        foreach (var producer in lost)
        {
            table.Add(topic, producer.Partition.Partition, producer.ProducerId, producer.TransactionStart, RecordTime.Text(producer.LastWritten));
        }

        if (await confirm(table).ConfigureAwait(false))
        {
            await Task.WhenAll(lost.Select(producer => admin.Transactions.AbortAsync(producer, cancel))).ConfigureAwait(false);
            Console.Error.WriteLine("aborted");
        }
    }

    private static async Task<Table> PartitionsAsync(Admin admin, TransactionInfo info, CancellationToken cancel)
    {
        var producers = await Task.WhenAll(info.Partitions.Select(partition => admin.Transactions.DescribeProducersAsync(partition, cancel))).ConfigureAwait(false);
        var table = new Table("topic", "partition", "first offset", "last written");
        foreach (var (partition, known) in info.Partitions.Zip(producers))
        {
            var own = known.FirstOrDefault(producer => producer.ProducerId == info.ProducerId);
            table.Add(partition.Topic, partition.Partition, own?.TransactionStart, RecordTime.Text(own?.LastWritten));
        }

        return table;
    }

    private static bool IsOpen(TransactionState state) => state is TransactionState.Ongoing or TransactionState.PrepareCommit or TransactionState.PrepareAbort;
}
