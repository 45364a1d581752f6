using Barnabas.Client;
using Barnabas.Client.Consuming;

namespace Barnabas.Connect.Capture.Pipeline.Kafka;

/// <summary>
/// One membership of the capture's group. The member that owns the state partition is the active instance. The election only avoids
/// contention: the transactional ID is what prevents two writers. Thread-safe.
/// </summary>
internal sealed class Election : IRebalanceListener, IAsyncDisposable
{
    private readonly Consumer<string?, byte[]?> _member;
    private readonly TaskCompletionSource _won = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _lost = new();
    private readonly Action _onStandby;
    private readonly Task _reading;

    /// <summary>Joins the group.</summary>
    /// <param name="clients">Creates the member.</param>
    /// <param name="onStandby">Called when the group has assigned the partition to another member.</param>
    public Election(KafkaClients clients, Action onStandby)
    {
        _onStandby = onStandby;
        _member = clients.CreateMember(this);
        _member.Subscribe(clients.StateTopic);
        _reading = ReadAsync();
    }

    /// <summary>Cancelled when this member no longer owns the partition. The instance then needs a new election.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Waits until this member owns the partition.</summary>
    public Task WaitAsync(CancellationToken cancellationToken) => _won.Task.WaitAsync(cancellationToken);

    public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        if (partitions.Count > 0)
        {
            _won.TrySetResult();
            _member.Pause(partitions.First());
        }
        else if (!_won.Task.IsCompleted)
        {
            _onStandby();
        }

        return default;
    }

    public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) =>
        partitions.Count > 0 ? new ValueTask(_lost.CancelAsync()) : default;

    /// <summary>Leaves the group, so that a standby takes over without waiting for the session timeout.</summary>
    public async ValueTask DisposeAsync()
    {
        await _member.DisposeAsync();
        await _reading;
    }

    // A consumer stays in its group only while it reads.
    private async Task ReadAsync()
    {
        try
        {
            await foreach (var _ in _member.ReadBatchesAsync())
            {
            }
        }
        catch (Exception failure) when (failure is BarnabasException or ObjectDisposedException)
        {
            _won.TrySetException(failure);
            await _lost.CancelAsync();
        }
    }
}
