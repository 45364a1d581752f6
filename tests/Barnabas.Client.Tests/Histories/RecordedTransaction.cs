using Barnabas.Histories.Model;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// A transaction that is used as the manual prescribes, and whose records and outcome are added to the history. Owned by one task.
/// </summary>
internal sealed class RecordedTransaction : IAsyncDisposable
{
    private readonly HistoryLog _log;
    private readonly Producer<string, string> _producer;
    private readonly Transaction _transaction;
    private readonly string _clientId,
        _name;
    private readonly List<Task> _sends = [];

    public RecordedTransaction(HistoryLog log, Producer<string, string> producer, string clientId, Transaction transaction)
    {
        (_log, _producer, _clientId, _transaction) = (log, producer, clientId, transaction);
        _name = log.Transactions[clientId] = $"{clientId}/t{log.Now()}";
    }

    public bool IsCommitted { get; private set; }

    /// <summary>Whether the outcome of the commit is unknown, so that the application must restart.</summary>
    public bool IsInDoubt => _transaction.IsInDoubt;

    /// <summary>Sends a record. The task never fails.</summary>
    public Task SendAsync(TopicPartition partition, string copyOf = "")
    {
        _sends.Add(
            _log.SendAsync(
                _producer,
                partition,
                new()
                {
                    Op = Operation.Send,
                    Who = _clientId,
                    Txn = _name,
                    Value = $"{_name}/{_sends.Count}",
                    CopyOf = copyOf,
                }
            )
        );
        return _sends[^1];
    }

    /// <summary>Commits, and retries while the outcome is in doubt and the error is retriable.</summary>
    public async Task CommitAsync()
    {
        var commit = new Entry
        {
            Op = Operation.Commit,
            Who = _clientId,
            Txn = _name,
            From = _log.Now(),
        };
        while (true)
        {
            try
            {
                await _transaction.CommitAsync();
                _log.Add(commit);
                IsCommitted = true;
                return;
            }
            catch (BarnabasException error) when (!(IsInDoubt && error.IsRetriable))
            {
                _log.Add(commit with { Result = IsInDoubt ? Outcome.Unknown : Outcome.Failed, Error = error.Message });
                return;
            }
            catch (BarnabasException error)
            {
                _log.Note($"{_clientId} retries its commit: {error.Message}");
            }
        }
    }

    public async Task AbortAsync()
    {
        _log.Add(
            new()
            {
                Op = Operation.Abort,
                Who = _clientId,
                Txn = _name,
            }
        );
        try
        {
            await _transaction.AbortAsync();
        }
        catch (BarnabasException error)
        {
            _log.Note($"{_clientId} cannot abort: {error.Message}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _transaction.DisposeAsync();
        await Task.WhenAll(_sends);
    }
}
