using System.Collections.Concurrent;
using Barnabas.Client.Consuming;
using Barnabas.Histories.Model;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// An at-least-once consumer group. Its members join and leave, and their read loops break, throw and are canceled. Each member is owned by
/// its task.
/// </summary>
internal sealed class ReaderGroup(Scenario scenario, Random random)
{
    private readonly string _group = $"{scenario.Name}.readers";
    private readonly Action<ConsumerOptions> _protocol = scenario.ChooseProtocol(random);
    private readonly bool _readsCommitted = random.Next(6) > 0,
        _usesManualAssignment = random.Next(5) == 0;
    private readonly ConcurrentDictionary<TopicPartition, bool> _finished = new();

    /// <summary>Whether the last record of every partition has been processed.</summary>
    public bool HasFinished => _finished.Count == scenario.Inputs.Length;

    public Task RunAsync() =>
        Task.WhenAll(
            Enumerable
                .Range(0, _usesManualAssignment ? 1 : random.Next(1, 3))
                .Select(member => RunMemberAsync(member, new Random(random.Next())))
                .ToArray()
        );

    private async Task RunMemberAsync(int member, Random choices)
    {
        // A late start finds aborted and committed transactions in one fetch response.
        await Task.Delay(choices.Next(600));
        for (var incarnation = 0; !scenario.Stop.IsCancellationRequested; incarnation++)
        {
            var clientId = $"reader{member}/{incarnation}";
            scenario.Log.Add(
                new()
                {
                    Op = Operation.Client,
                    Who = clientId,
                    Group = _group,
                    Committed = _readsCommitted,
                    ProcessesBeforeCommit = true,
                }
            );
            var options = scenario.CreateConsumerOptions(choices, clientId);
            var listener = new Listener(scenario.Log, clientId);
            (options.GroupId, options.EnableAutoCommit) = (_group, choices.Next(3) > 0);
            options.IsolationLevel = _readsCommitted ? ConsumerIsolationLevel.ReadCommitted : ConsumerIsolationLevel.ReadUncommitted;
            (options.RebalanceListener, options.MaxPollIntervalMs) = (_usesManualAssignment ? null : listener, 5000);
            _protocol(options);
            await using var consumer = new Consumer<string, string>(options);
            if (_usesManualAssignment)
            {
                await listener.AssignedAsync(scenario.Inputs);
                consumer.Assign(scenario.Inputs);
            }
            else
            {
                consumer.Subscribe(scenario.Inputs[0].Topic);
            }

            while (
                await RunLoopAsync(consumer, clientId, choices, commits: !options.EnableAutoCommit)
                && (scenario.IsHealed || choices.Next(6) > 0)
            )
            {
                // The next loop continues where this one ended.
            }
        }
    }

    /// <summary>Runs one read loop. Returns false if the consumer should be replaced.</summary>
    private async Task<bool> RunLoopAsync(Consumer<string, string> consumer, string clientId, Random choices, bool commits)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(scenario.Stop);
        cancellation.CancelAfter(scenario.IsHealed ? Timeout.Infinite : choices.Next(50, 400));
        ConsumeRecord<string, string>[] inProgress = [];
        try
        {
            switch (choices.Next(commits ? 4 : 5))
            {
                case < 2 and var mode:
                    var batches =
                        mode == 0
                            ? consumer.ReadBatchesAsync(choices.Next(1, 6), cancellation.Token)
                            : consumer.ReadBatchesAsync(
                                choices.Next(1, 9),
                                TimeSpan.FromMilliseconds(choices.Next(40)),
                                cancellation.Token
                            );
                    await foreach (var records in batches)
                    {
                        if (!TryProcess(clientId, choices, inProgress = [.. records]))
                        {
                            break;
                        }

                        await (commits ? consumer.CommitAsync() : Task.CompletedTask);
                    }

                    break;
                case 4:
                    // All records have one key, so each partition is handled in order.
                    await consumer.HandleAsync(
                        (record, _) => TryProcess(clientId, choices, [record]) ? default : throw new ProcessingException(),
                        2,
                        cancellation.Token
                    );
                    break;
                default:
                    await foreach (var record in consumer.ReadAsync(cancellation.Token))
                    {
                        if (!TryProcess(clientId, choices, inProgress = [record]))
                        {
                            break;
                        }

                        await (commits && choices.Next(2) == 0 ? consumer.CommitAsync() : Task.CompletedTask);
                    }

                    break;
            }
        }
        catch (ProcessingException)
        {
            scenario.Log.Note($"{clientId} throws out of its loop");
        }
        catch (OperationCanceledException)
        {
            scenario.Log.Note($"{clientId} is cancelled");
            RecordRedelivery(consumer, clientId, inProgress);
        }
        catch (BarnabasException error)
        {
            scenario.Log.Note($"{clientId} fails: {error.Message}");
            RecordRedelivery(consumer, clientId, inProgress);
            return choices.Next(2) == 0 && !scenario.Stop.IsCancellationRequested;
        }

        return !scenario.Stop.IsCancellationRequested;
    }

    /// <summary>Records that were being processed when their loop ended may be delivered again.</summary>
    private void RecordRedelivery(Consumer<string, string> consumer, string clientId, ConsumeRecord<string, string>[] inProgress)
    {
        var now = scenario.Log.Now();
        scenario.Log.Add(
            new()
            {
                Op = Operation.Seek,
                Who = clientId,
                From = now,
                To = now,
                Offsets = inProgress
                    .DistinctBy(record => record.Partition)
                    .Where(first => consumer.GetPosition(first.Partition) <= first.Offset && !first.Run.IsInvalid)
                    .ToDictionary(first => $"{first.Partition}", first => first.Offset),
            }
        );
    }

    /// <summary>Processes all records, or processes none and returns false or throws.</summary>
    private bool TryProcess(string clientId, Random choices, ConsumeRecord<string, string>[] records)
    {
        lock (choices)
        {
            if (choices.Next(7) == 0)
            {
                scenario.Log.Note($"{clientId} does not process {records[0].Partition}@{records[0].Offset}");
                return choices.Next(2) == 0 ? false : throw new ProcessingException();
            }
        }

        // A partition that was just lost may already be assigned again; records that were read before the loss are ignored.
        var now = scenario.Log.Now();
        var current = records.Where(record => !record.Run.IsInvalid).ToArray();
        scenario.Log.Add(
            new()
            {
                Op = Operation.Poll,
                Who = clientId,
                From = now,
                To = now,
                Records = [.. current.Select(record => new ConsumedRecord($"{record.Partition}", record.Offset, record.Value))],
            }
        );
        foreach (var record in current.Where(record => record.Value.StartsWith(Scenario.EndMarker, StringComparison.Ordinal)))
        {
            _finished[record.Partition] = true;
        }

        return true;
    }

    private sealed class ProcessingException : Exception;

    private sealed class Listener(HistoryLog log, string clientId) : IRebalanceListener
    {
        public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions) => Add(Operation.Assigned, partitions);

        public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) => Add(Operation.Revoked, partitions);

        public ValueTask LostAsync(IReadOnlyCollection<TopicPartition> partitions) => Add(Operation.Lost, partitions);

        private ValueTask Add(Operation operation, IReadOnlyCollection<TopicPartition> partitions)
        {
            log.Add(
                new()
                {
                    Op = operation,
                    Who = clientId,
                    Partitions = [.. partitions.Select(partition => $"{partition}")],
                }
            );
            return default;
        }
    }
}
