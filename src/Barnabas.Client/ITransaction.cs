namespace Barnabas.Client;

/// <summary>The operations of a <see cref="Transaction"/>, for test doubles. Disposing aborts it, unless a commit was begun.</summary>
public interface ITransaction : IAsyncDisposable
{
    /// <summary>True when a commit was begun and its outcome is unknown.</summary>
    bool IsInDoubt { get; }

    /// <summary>Adds a consumer group's next offsets to the transaction.</summary>
    /// <exception cref="BarnabasException">The offsets were rejected; the transaction can only be aborted.</exception>
    Task SendOffsetsAsync(
        ConsumerGroup group, IEnumerable<KeyValuePair<TopicPartition, long>> offsets, CancellationToken cancellationToken = default);

    /// <summary>Waits until all records are written, then commits them.</summary>
    /// <exception cref="BarnabasException">The transaction can only be aborted, or <see cref="IsInDoubt"/> is true.</exception>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>Aborts the transaction.</summary>
    /// <exception cref="InvalidOperationException">A commit was begun.</exception>
    Task AbortAsync(CancellationToken cancellationToken = default);
}
