using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Connect.Runtime;

/// <summary>
/// One membership of the group of a capture or a mirror. The member that owns the state partition is the active instance. The election
/// only avoids contention: the transactional ID is what prevents two writers. Thread-safe.
/// </summary>
internal sealed class Election : IRebalanceListener, IAsyncDisposable
{
    private readonly Consumer<string?, byte[]?> _member;
    private readonly TaskCompletionSource _won = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _lost = new();
    private readonly Task _reading;

    /// <summary>Joins the group.</summary>
    public Election(KafkaClients clients)
    {
        _member = clients.CreateMember(this);
        _member.Subscribe(clients.StateTopic);
        _reading = ReadAsync();
    }

    /// <summary>Cancelled when this member no longer owns the partition. The instance then needs a new election.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Waits until this member owns the partition.</summary>
    /// <param name="onStandby">Called once, if the group assigns the partition to another member first.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task WaitAsync(Action onStandby, CancellationToken cancellationToken)
    {
        while (!_won.Task.IsCompleted && !cancellationToken.IsCancellationRequested)
        {
            if (await _member.Client.CallAsync(() => _member.Core.Group?.Member is ClassicMembership { IsSpare: true }))
            {
                onStandby();
                break;
            }

            await Task.WhenAny(_won.Task, Task.Delay(100, cancellationToken));
        }

        await _won.Task.WaitAsync(cancellationToken);
    }

    /// <summary>Returns the number of members of the group, which is 0 if no instance is running.</summary>
    public static async Task<int> CountInstancesAsync(Admin admin, KafkaClients clients, CancellationToken cancellationToken)
    {
        try
        {
            return (await admin.Groups.DescribeAsync(clients.GroupId, cancellationToken)).Members.Count;
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.GroupIdNotFound)
        {
            return 0;
        }
    }

    public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        _won.TrySetResult();
        _member.Pause(partitions.First());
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
            await foreach (var _ in _member.ReadBatchesAsync()) { }
        }
        catch (Exception failure) when (failure is BarnabasException or ObjectDisposedException)
        {
            _won.TrySetException(failure);
            await _lost.CancelAsync();
        }
    }
}
