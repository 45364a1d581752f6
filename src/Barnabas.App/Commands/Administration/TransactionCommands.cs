using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Doctor;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas txn</c>: shows transactions and aborts hanging ones. Stateless.</summary>
internal static class TransactionCommands
{
    /// <summary>Creates the command and its subcommands.</summary>
    public static Command New() => new("txn", "Inspect and abort transactions") { List(), Describe(), Abort() };

    private static Command List()
    {
        var format = AdminCommand.Format();
        return AdminCommand.New("list", "List the transactional IDs and their open transactions", [format], async (admin, parsed, cancel) =>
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
        var (name, format) = (new Argument<string>("transaction") { Description = "The transactional ID" }.OfTransactions(), AdminCommand.Format());
        return AdminCommand.New("describe", "Show the state and the partitions of a transaction", [name, format], async (admin, parsed, cancel) =>
        {
            var info = await KnownNames.OfTransactionAsync(admin, parsed.GetValue(name)!, admin.Transactions.DescribeAsync, cancel).ConfigureAwait(false);
            Console.Error.WriteLine($"{info.Id}: {info.State}, producer {info.ProducerId} with epoch {info.ProducerEpoch}"
                + (info.Started is null ? "" : $", open since {RecordTime.Text(info.Started)}, timeout {info.Timeout.TotalSeconds} s"));
            AdminCommand.Print(await PartitionsAsync(admin, info, cancel).ConfigureAwait(false), parsed.GetValue(format));
        });
    }

    private static Command Abort()
    {
        var name = new Argument<string?>("transaction") { Description = "The transactional ID. Its producer is fenced", Arity = ArgumentArity.ZeroOrOne }.OfTransactions();
        var topic = new Option<string?>("--topic") { Description = "Instead of an ID, abort the hanging transactions in this topic, which no coordinator tracks", HelpName = "TOPIC" };
        var execute = AdminCommand.Execute();
        return AdminCommand.New("abort", "Abort a transaction that blocks read_committed consumers", [name, topic, execute], (admin, parsed, cancel) =>
            (parsed.GetValue(name), parsed.GetValue(topic)) switch
            {
                ({ } id, null) => AbortAsync(admin, id, plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancel), cancel),
                (null, { } hangsIn) =>
                    AbortLostAsync(admin, hangsIn, plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancel), cancel),
                _ => throw new ArgumentException("txn abort needs either a transactional ID from 'barnabas txn list' or --topic"),
            });
    }

    private static async Task AbortAsync(Admin admin, string id, Func<Table, Task<bool>> confirm, CancellationToken cancel)
    {
        var info = await KnownNames.OfTransactionAsync(admin, id, admin.Transactions.DescribeAsync, cancel).ConfigureAwait(false);
        if (info.State != TransactionState.Ongoing)
        {
            throw new ArgumentException($"{id} has no open transaction; its state is {info.State}");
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
            Console.Error.WriteLine($"{topic} has no hanging transaction; 'barnabas txn list' shows the transactions that coordinators track");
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
