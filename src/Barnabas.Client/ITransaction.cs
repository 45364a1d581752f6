namespace Barnabas.Client;

/// <summary>
/// The operations of a <see cref="Transaction"/>, for test doubles. Disposal aborts the transaction, unless a commit was started.
/// </summary>
public interface ITransaction : IAsyncDisposable
{
    /// <summary>Whether a commit was started and its outcome is unknown.</summary>
    bool IsInDoubt { get; }

    /// <summary>Adds a consumer group's next offsets to the transaction.</summary>
    /// <exception cref="BarnabasException">The offsets were rejected; the transaction can only be aborted.</exception>
    Task SendOffsetsAsync(
        ConsumerGroup group,
        IEnumerable<KeyValuePair<TopicPartition, long>> offsets,
        CancellationToken cancellationToken = default
    );

    /// <summary>Waits until all records are written, then commits them.</summary>
    /// <exception cref="BarnabasException">The transaction can only be aborted, or <see cref="IsInDoubt"/> is true.</exception>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>Aborts the transaction.</summary>
    /// <exception cref="InvalidOperationException">A commit was started.</exception>
    Task AbortAsync(CancellationToken cancellationToken = default);
}
