namespace Barnabas.Client.Tests.Histories;

/// <summary>Commits, aborts and abandons transactions, and restarts after errors. Owned by its task.</summary>
internal sealed class TransactionalWriter(Scenario scenario, Random random)
{
    private int _transactionsLeft = 7;

    public string TransactionalId { get; } = $"{scenario.Name}.writer";

    public async Task RunAsync()
    {
        for (var life = 0; _transactionsLeft > 0; life++)
        {
            var who = $"transactor/{life}";
            await using var producer = scenario.CreateProducer(random, who, TransactionalId);
            try
            {
                while (_transactionsLeft-- > 0 && await WriteAsync(producer, who) && random.Next(10) > 0)
                {
                    await Task.Delay(random.Next(20));
                }
            }
            catch (BarnabasException error)
            {
                scenario.Log.Note($"{who} cannot begin: {error.Message}");
            }
        }
    }

    /// <summary>Runs one transaction. Returns false if the producer cannot continue.</summary>
    private async Task<bool> WriteAsync(Producer<string, string> producer, string who)
    {
        await using var transaction = new RecordedTransaction(scenario.Log, producer, who, await producer.BeginTransactionAsync());
        for (var left = random.Next(1, 6); left > 0; left--)
        {
            var sent = transaction.SendAsync(scenario.Inputs[random.Next(scenario.Inputs.Length)]);
            await (random.Next(2) == 0 ? sent : Task.CompletedTask);
        }

        await (random.Next(6) switch { 0 => Task.CompletedTask, 1 => transaction.AbortAsync(), _ => transaction.CommitAsync() });
        return !transaction.IsInDoubt;
    }
}
