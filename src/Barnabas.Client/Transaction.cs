using System.Diagnostics.CodeAnalysis;
using Barnabas.Client.Producing.Transactions;

namespace Barnabas.Client;

/// <summary>
/// Records and offsets that readers with <c>read_committed</c> see all or none of: those that the producer sends from the beginning to the end of
/// this transaction. Disposing aborts it, unless a commit was begun. Used by one caller at a time, though records may be sent by many.
/// </summary>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Transaction : ITransaction
{
    private readonly TransactionManager _manager;
    private readonly TransactionInput? _input;

    internal Transaction(TransactionManager manager, TransactionInput? input) => (_manager, _input) = (manager, input);

    /// <summary>Writes where a consumer goes on, as part of the transaction.</summary>
    /// <param name="group">Who reads.</param>
    /// <param name="offsets">The next offset to read, by partition.</param>
    /// <param name="cancel">Ends the waiting; the transaction can then only be aborted.</param>
    /// <exception cref="BarnabasException">They were refused: only aborting is left.</exception>
    public Task SendOffsetsAsync(ConsumerGroup group, IEnumerable<KeyValuePair<TopicPartition, long>> offsets, CancellationToken cancel = default) =>
        _manager.SendOffsetsAsync(this, group, [.. offsets]).WaitAsync(cancel);

    /// <summary>
    /// Waits until all records are written, then makes them visible. When the answer does not come, the commit is in doubt: it may be called again,
    /// and nothing else is allowed. Retrying helps while <see cref="BarnabasException.IsRetriable"/> is true.
    /// </summary>
    /// <exception cref="BarnabasException">
    /// A record, the offsets or the commit was rejected: nothing is visible, and only aborting is left. Or the commit is in doubt; see the
    /// message and <see cref="IsInDoubt"/>.
    /// </exception>
    public Task CommitAsync(CancellationToken cancel = default) => CommitAllAsync().WaitAsync(cancel);

    /// <summary>Drops what was not sent yet, and has readers pass over the rest.</summary>
    /// <exception cref="InvalidOperationException">A commit was begun.</exception>
    public Task AbortAsync(CancellationToken cancel = default) => AbortAllAsync().WaitAsync(cancel);

    /// <summary>True when a commit was begun and nobody knows yet whether it happened.</summary>
    public bool IsInDoubt => _manager.IsInDoubt(this);

    /// <summary>Aborts what is open; brokers that cannot be reached do so themselves after the transaction's timeout.</summary>
    public async ValueTask DisposeAsync()
    {
        if (await _manager.DisposeAsync(this).ConfigureAwait(false) && _input is not null)
        {
            await _input.GoBackAsync().ConfigureAwait(false);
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
            await _input.GoBackAsync().ConfigureAwait(false);
        }
    }
}
