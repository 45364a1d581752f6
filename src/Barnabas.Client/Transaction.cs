using System.Diagnostics.CodeAnalysis;
using Barnabas.Client.Producing.Transactions;

namespace Barnabas.Client;

/// <summary>A transaction of a producer. Consumers with <c>read_committed</c> see all of its records or none of them.</summary>
/// <remarks>Disposal aborts the transaction, unless a commit was started. Only one caller may use it at a time, but any thread may send its
/// records through the producer.</remarks>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Transaction : ITransaction
{
    private readonly TransactionManager _manager;
    private readonly TransactionInput? _input;

    internal Transaction(TransactionManager manager, TransactionInput? input)
    {
        _manager = manager;
        _input = input;
    }

    /// <summary>Adds a consumer group's offsets to the transaction.</summary>
    /// <param name="group">The consumer's group metadata.</param>
    /// <param name="offsets">The next offset to read in each partition.</param>
    /// <param name="cancel">Cancels the wait, after which the transaction can only be aborted.</param>
    /// <exception cref="BarnabasException">The offsets were rejected, and the transaction can only be aborted.</exception>
    public Task SendOffsetsAsync(
        ConsumerGroup group,
        IEnumerable<KeyValuePair<TopicPartition, long>> offsets,
        CancellationToken cancel = default
    ) => _manager.SendOffsetsAsync(this, group, [.. offsets], topics: []).WaitAsync(cancel);

    /// <summary>
    /// Waits until all records are written, then commits them. If no response arrives, the commit is in doubt, and calling this method
    /// again is the only valid operation. A retry can succeed while <see cref="BarnabasException.IsRetriable"/> is true.
    /// </summary>
    /// <exception cref="BarnabasException">The commit is in doubt if <see cref="IsInDoubt"/> is true. Otherwise, a record, the offsets or
    /// the commit was rejected, and the transaction can only be aborted.</exception>
    /// <exception cref="InvalidOperationException">The transaction has already ended.</exception>
    public Task CommitAsync(CancellationToken cancel = default) => CommitAllAsync().WaitAsync(cancel);

    /// <summary>Discards the unsent records, and aborts the written ones.</summary>
    /// <exception cref="InvalidOperationException">A commit was started, or the transaction has already ended.</exception>
    /// <exception cref="BarnabasException">The coordinator rejected the abort, or did not respond.</exception>
    public Task AbortAsync(CancellationToken cancel = default) => AbortAllAsync().WaitAsync(cancel);

    /// <summary>Whether a commit was started and its outcome is unknown.</summary>
    public bool IsInDoubt => _manager.IsInDoubt(this);

    /// <summary>
    /// Aborts the transaction if it is open. If the coordinator is unreachable, the transaction is aborted when
    /// <c>transaction.timeout.ms</c> expires.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (await _manager.DisposeAsync(this).ConfigureAwait(false) && _input is not null)
        {
            await _input.RewindAsync().ConfigureAwait(false);
        }
    }

    private async Task CommitAllAsync()
    {
        if (_input is not null)
        {
            await _input.SendAsync(_manager, this).ConfigureAwait(false);
        }

        await _manager.CommitAsync(this).ConfigureAwait(false);
        _input?.Confirm();
    }

    private async Task AbortAllAsync()
    {
        await _manager.AbortAsync(this).ConfigureAwait(false);
        if (_input is not null)
        {
            await _input.RewindAsync().ConfigureAwait(false);
        }
    }
}
