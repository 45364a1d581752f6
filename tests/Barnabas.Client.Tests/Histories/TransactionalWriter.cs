namespace Barnabas.Client.Tests.Histories;

/// <summary>Commits, aborts and abandons transactions, and restarts after errors. Owned by its task.</summary>
internal sealed class TransactionalWriter(Scenario scenario, Random random)
{
    private int _transactionsLeft = 7;

    public string TransactionalId { get; } = $"{scenario.Name}.writer";

    public async Task RunAsync()
    {
        for (var incarnation = 0; _transactionsLeft > 0; incarnation++)
        {
            var clientId = $"transactor/{incarnation}";
            await using var producer = scenario.CreateProducer(random, clientId, TransactionalId);
            try
            {
                while (_transactionsLeft-- > 0 && await WriteAsync(producer, clientId) && random.Next(10) > 0)
                {
                    await Task.Delay(random.Next(20));
                }
            }
            catch (BarnabasException error)
            {
                scenario.Log.Note($"{clientId} cannot begin: {error.Message}");
            }
        }
    }

    /// <summary>Runs one transaction. Returns false if the producer cannot continue.</summary>
    private async Task<bool> WriteAsync(Producer<string, string> producer, string clientId)
    {
        await using var transaction = new RecordedTransaction(scenario.Log, producer, clientId, await producer.BeginTransactionAsync());
        for (var remaining = random.Next(1, 6); remaining > 0; remaining--)
        {
            var sent = transaction.SendAsync(scenario.Inputs[random.Next(scenario.Inputs.Length)]);
            await (random.Next(2) == 0 ? sent : Task.CompletedTask);
        }

        await (
            random.Next(6) switch
            {
                0 => Task.CompletedTask,
                1 => transaction.AbortAsync(),
                _ => transaction.CommitAsync(),
            }
        );
        return !transaction.IsInDoubt;
    }
}
