using Barnabas.Histories.Model;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// An exactly-once consumer group that copies each record in a transaction. Transactions span several reads, and members join, leave and
/// exceed <c>max.poll.interval.ms</c> meanwhile. Each member is owned by its task.
/// </summary>
internal sealed class CopierGroup(Scenario scenario, Random random)
{
    private const int ShortPollIntervalMs = 300;

    private readonly string _group = $"{scenario.Name}.copiers";
    private readonly Action<ConsumerOptions> _protocol = scenario.ChooseProtocol(random);
    private readonly int _members = random.Next(1, 3);

    public Task RunAsync() =>
        Task.WhenAll(Enumerable.Range(0, _members).Select(member => RunMemberAsync(member, new Random(random.Next()))).ToArray());

    /// <summary>Returns whether the group has committed at least these offsets.</summary>
    public async Task<bool> HasCommittedAsync(Dictionary<TopicPartition, long> ends)
    {
        var committed = await scenario.Cluster.Admin.Groups.GetOffsetsAsync(_group);
        return ends.All(end => committed.GetValueOrDefault(end.Key)?.Offset >= end.Value);
    }

    /// <summary>Aborts the members' open transactions, and adds the group's offsets to the history.</summary>
    public async Task RecordCommittedAsync()
    {
        await Task.WhenAll(
            Enumerable.Range(0, _members).Select(member => scenario.Cluster.Admin.Transactions.FenceAsync($"{_group}.{member}"))
        );
        var from = scenario.Log.Now();
        var committed = await scenario.Cluster.Admin.Groups.GetOffsetsAsync(_group);
        scenario.Log.Add(
            new()
            {
                Op = Operation.Committed,
                Who = Scenario.Observer,
                Group = _group,
                From = from,
                Offsets = committed.ToDictionary(entry => $"{entry.Key}", entry => entry.Value.Offset),
            }
        );
    }

    private async Task RunMemberAsync(int member, Random choices)
    {
        await Task.Delay(choices.Next(member == 0 ? 50 : 600));
        for (var incarnation = 0; !scenario.Stop.IsCancellationRequested; incarnation++)
        {
            var clientId = $"copier{member}/{incarnation}";
            var options = scenario.CreateConsumerOptions(choices, clientId);
            var hasShortPollInterval = !scenario.IsHealed && choices.Next(2) == 0;
            (options.GroupId, options.EnableAutoCommit, options.MaxPollIntervalMs) = (
                _group,
                false,
                hasShortPollInterval ? ShortPollIntervalMs : 5000
            );
            _protocol(options);
            await using var producer = scenario.CreateProducer(choices, clientId, $"{_group}.{member}", _group);
            await using var consumer = new Consumer<string, string>(options);
            consumer.Subscribe(scenario.Inputs[0].Topic);
            await new Copier(scenario, choices, clientId, consumer, producer, hasShortPollInterval).RunAsync();
        }
    }

    private sealed class Copier(
        Scenario scenario,
        Random choices,
        string clientId,
        Consumer<string, string> consumer,
        Producer<string, string> producer,
        bool hasShortPollInterval
    )
    {
        private RecordedTransaction? _transaction;

        // Short timeouts could keep a slow host from ever finishing, so a member that fails after the faults have stopped restarts without
        // them.
        private bool _mustRestart;

        public async Task RunAsync()
        {
            while (!_mustRestart && !scenario.Stop.IsCancellationRequested)
            {
                try
                {
                    await ReadAsync();
                }
                catch (OperationCanceledException)
                {
                    await EndTransactionAsync();
                }
                catch (BarnabasException error)
                {
                    scenario.Log.Note($"{clientId} fails: {error.Message}");
                    _mustRestart = choices.Next(2) == 0;
                }

                await DropTransactionAsync();
                _mustRestart |= !scenario.IsHealed && choices.Next(12) == 0;
            }
        }

        private async Task ReadAsync()
        {
            using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(scenario.Stop);
            cancellation.CancelAfter(choices.Next(50, 250));
            await foreach (var record in consumer.ReadAsync(cancellation.Token))
            {
                _transaction ??= new RecordedTransaction(scenario.Log, producer, clientId, await producer.BeginTransactionAsync(consumer));
                _ = _transaction.SendAsync(scenario.Output, copyOf: $"{record.Partition}@{record.Offset}");
                if (hasShortPollInterval && !scenario.IsHealed && choices.Next(15) == 0)
                {
                    scenario.Log.Note($"{clientId} stalls");
                    await Task.Delay(ShortPollIntervalMs + 100);
                }

                if (choices.Next(scenario.IsHealed ? 30 : 6) == 0)
                {
                    await EndTransactionAsync();
                }

                if (_mustRestart)
                {
                    return;
                }
            }
        }

        private async Task EndTransactionAsync()
        {
            if (_transaction is not null)
            {
                await (!scenario.IsHealed && choices.Next(8) == 0 ? _transaction.AbortAsync() : _transaction.CommitAsync());
                _mustRestart |= _transaction.IsInDoubt || (scenario.IsHealed && !_transaction.IsCommitted && choices.Next(2) == 0);
                await DropTransactionAsync();
            }
        }

        private async Task DropTransactionAsync()
        {
            await (_transaction?.DisposeAsync() ?? default);
            _transaction = null;
        }
    }
}
