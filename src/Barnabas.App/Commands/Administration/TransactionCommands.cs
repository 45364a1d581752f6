using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas txn</c>: shows transactions and aborts hanging ones. Stateless.</summary>
internal static class TransactionCommands
{
    public static Command CreateCommand() => new("txn", "Inspect and abort transactions") { List(), Describe(), Abort() };

    /// <summary>Returns the output of <c>txn list</c>.</summary>
    public static async Task<Table> ListAsync(Admin admin, CancellationToken cancellationToken)
    {
        var found = await admin.Transactions.ListAsync(cancellationToken).ConfigureAwait(false);
        var open = await admin
            .Transactions.DescribeExistingAsync(
                found.Where(transaction => transaction.IsOpen).Select(transaction => transaction.Id),
                cancellationToken
            )
            .ConfigureAwait(false);
        var table = new Table("transaction", "state", "producer", "open since", "partitions");
        foreach (var transaction in found)
        {
            var info = open.FirstOrDefault(info => info.Id == transaction.Id);
            table.Add(
                transaction.Id,
                $"{transaction.State}",
                transaction.ProducerId,
                RecordTime.Format(info?.Started),
                info?.Partitions.Count
            );
        }

        return table;
    }

    private static Command List()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "list",
            "List the transactional IDs and their open transactions",
            [format],
            async (admin, parsed, cancellationToken) =>
            {
                var table = await ListAsync(admin, cancellationToken).ConfigureAwait(false);
                AdminCommand.Print(table, parsed.GetValue(format));
            }
        );
    }

    private static Command Describe()
    {
        var name = new Argument<string>("transaction") { Description = "The transactional ID" }.CompleteTransactionalIds();
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "describe",
            "Show the state and the partitions of a transaction",
            [name, format],
            async (admin, parsed, cancellationToken) =>
            {
                var info = await ResourceNames
                    .QueryTransactionAsync(admin, parsed.GetValue(name)!, admin.Transactions.DescribeAsync, cancellationToken)
                    .ConfigureAwait(false);
                Console.Error.WriteLine(
                    $"{info.Id}: {info.State}, producer {info.ProducerId} with epoch {info.ProducerEpoch}"
                        + (
                            info.Started is null
                                ? ""
                                : $", open since {RecordTime.Format(info.Started)}, timeout {info.Timeout.TotalSeconds} s"
                        )
                );
                AdminCommand.Print(
                    await DescribePartitionsAsync(admin, info, cancellationToken).ConfigureAwait(false),
                    parsed.GetValue(format)
                );
            }
        );
    }

    private static Command Abort()
    {
        var name = new Argument<string?>("transaction")
        {
            Description = "The transactional ID. Its producer is fenced",
            Arity = ArgumentArity.ZeroOrOne,
        }.CompleteTransactionalIds();
        var topic = new Option<string?>("--topic")
        {
            Description = "Instead of an ID, abort the hanging transactions in this topic, which no coordinator tracks",
            HelpName = "TOPIC",
        };
        var execute = AdminCommand.CreateExecuteOption();
        return AdminCommand.Create(
            "abort",
            "Abort a transaction that blocks read_committed consumers",
            [name, topic, execute],
            (admin, parsed, cancellationToken) =>
                (parsed.GetValue(name), parsed.GetValue(topic)) switch
                {
                    ({ } id, null) => AbortAsync(
                        admin,
                        id,
                        plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancellationToken),
                        cancellationToken
                    ),
                    (null, { } topicName) => AbortHangingAsync(
                        admin,
                        topicName,
                        plan => AdminCommand.ConfirmAsync(admin, parsed, plan, execute, cancellationToken),
                        cancellationToken
                    ),
                    _ => throw new ArgumentException("txn abort needs either a transactional ID from 'barnabas txn list' or --topic"),
                }
        );
    }

    private static async Task AbortAsync(Admin admin, string id, Func<Table, Task<bool>> confirm, CancellationToken cancellationToken)
    {
        var info = await ResourceNames
            .QueryTransactionAsync(admin, id, admin.Transactions.DescribeAsync, cancellationToken)
            .ConfigureAwait(false);
        if (info.State != TransactionState.Ongoing)
        {
            throw new ArgumentException($"{id} has no open transaction; its state is {info.State}");
        }

        if (await confirm(await DescribePartitionsAsync(admin, info, cancellationToken).ConfigureAwait(false)).ConfigureAwait(false))
        {
            await admin.Transactions.FenceAsync(id, cancellationToken).ConfigureAwait(false);
            Console.Error.WriteLine("aborted");
        }
    }

    private static async Task AbortHangingAsync(
        Admin admin,
        string topic,
        Func<Table, Task<bool>> confirm,
        CancellationToken cancellationToken
    )
    {
        var hanging = await HangingTransactions
            .FindAsync(admin, await TopicLookup.FindAsync(admin, topic, cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);
        if (hanging.Count == 0)
        {
            Console.Error.WriteLine(
                $"{topic} has no hanging transaction; 'barnabas txn list' shows the transactions that coordinators track"
            );
            return;
        }

        var table = new Table("topic", "partition", "producer", "first offset", "last written");
        foreach (var producer in hanging)
        {
            table.Add(
                topic,
                producer.Partition.Partition,
                producer.ProducerId,
                producer.TransactionStart,
                RecordTime.Format(producer.LastWritten)
            );
        }

        if (await confirm(table).ConfigureAwait(false))
        {
            await Task.WhenAll(hanging.Select(producer => admin.Transactions.AbortAsync(producer, cancellationToken)))
                .ConfigureAwait(false);
            Console.Error.WriteLine("aborted");
        }
    }

    private static async Task<Table> DescribePartitionsAsync(Admin admin, TransactionInfo info, CancellationToken cancellationToken)
    {
        var producers = await admin.Transactions.DescribeProducersAsync(info.Partitions, cancellationToken).ConfigureAwait(false);
        var table = new Table("topic", "partition", "first offset", "last written");
        foreach (var (partition, partitionProducers) in producers)
        {
            var transactionProducer = partitionProducers.FirstOrDefault(producer => producer.ProducerId == info.ProducerId);
            table.Add(
                partition.Topic,
                partition.Partition,
                transactionProducer?.TransactionStart,
                RecordTime.Format(transactionProducer?.LastWritten)
            );
        }

        return table;
    }
}
