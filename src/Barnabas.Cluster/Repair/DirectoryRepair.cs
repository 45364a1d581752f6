using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Repair;

namespace Barnabas.Cluster.Repair;

/// <summary>
/// Finds and repairs the damaged replicas of one log directory, a few at a time. Owned by a loop that may wait for that disk, and that
/// runs only once a replica is replicated or damaged. Any thread may call the public members.
/// </summary>
public sealed class DirectoryRepair
{
    private const int MaxAttempts = 4;
    private const long PublishDelayMs = 20,
        ChangeDelayMs = 20;

    private readonly ReplicaDirectory _directory;
    private readonly Loop _loop;
    private readonly ProcedureSteps _steps;
    private readonly RepairDependencies _dependencies;
    private readonly Scrubber _scrubber;
    private readonly OrderedDictionary<Replica, ReplicaRepair> _repairs = [];
    private readonly PriorityQueue<ReplicaRepair, long> _due = new();
    private readonly LoopTimer _dispatch,
        _publish;
    private int _attempts;
    private bool _isScrubbing;
    private volatile bool _isUsed,
        _isLoading,
        _isStopped;
    private volatile ReplicaDamage[] _damage = [];

    public DirectoryRepair(ReplicaDirectory directory, Loop loop, RepairDependencies dependencies)
    {
        (_directory, _loop, _dependencies) = (directory, loop, dependencies);
        _steps = new ProcedureSteps(loop, Post);
        _scrubber = new Scrubber(directory, loop, _steps, dependencies, this);
        _dispatch = new LoopTimer(loop, Dispatch);
        _publish = new LoopTimer(loop, Publish);
        directory.Health.Suspected = (replica, offset) =>
            Post(() =>
            {
                Add(replica);
                _scrubber.Inspect(replica, offset);
            });
    }

    /// <summary>The damaged replicas.</summary>
    public IReadOnlyList<ReplicaDamage> Damage => _damage;

    /// <summary>Whether <see cref="Damage"/> may still lack damage that was known before the start, or that the start finds.</summary>
    public bool IsLoading => _isLoading;

    /// <summary>The disk space that the running attempts may still need. Use it only on the owning loop.</summary>
    internal long ReservedBytes => _repairs.Values.Sum(repair => repair.ReservedBytes);

    /// <summary>Handles a replica of this directory that was created, changed or removed. Call it on one loop only.</summary>
    public void OnReplica(Replica replica)
    {
        if (!_isScrubbing && replica.State.ReplicaCount > 1)
        {
            _isScrubbing = _isLoading = true;
            Post(_scrubber.Start);
        }

        if (DamagedRange.List(replica.View).Count > 0)
        {
            // A new leader or ISR can make the repair possible.
            Post(() => Add(replica, retriesNow: true));
        }
    }

    /// <summary>Abandons the repairs, and deletes their unfinished files.</summary>
    public void Stop(Action stopped)
    {
        _isStopped = true;
        if (!_isUsed)
        {
            stopped();
            return;
        }

        _loop.Post(
            new ActionTask(() =>
            {
                _scrubber.Stop();
                _dispatch.Cancel();
                _publish.Cancel();
                _repairs.Values.ToList().ForEach(repair => repair.EndRebuild());
                stopped();
            })
        );
    }

    /// <summary>Starts the repair of a replica, if it is damaged. Call it on the owning loop.</summary>
    internal void Add(Replica replica, bool retriesNow = false)
    {
        if (_repairs.TryGetValue(replica, out var repair))
        {
            if (retriesNow && repair.DueUs is not null)
            {
                // The shard applies the change after this notification.
                Schedule(repair, ChangeDelayMs);
            }
        }
        else if (!replica.HasEnded && DamagedRange.List(replica.View) is [var first, ..])
        {
            _repairs.Add(replica, repair = new ReplicaRepair(replica, first, _loop, _steps, _dependencies, this));
            _dependencies.OnFound(repair.Damage);
            Schedule(repair, delayMs: 0);
            PublishSoon();
        }
    }

    /// <summary>Publishes the damage that is known after the start. Call it on the owning loop.</summary>
    internal void EndLoading()
    {
        Publish();
        _isLoading = false;
    }

    private void Post(Action action)
    {
        _isUsed = true;
        if (!_isStopped)
        {
            _loop.Post(
                new ActionTask(() =>
                {
                    if (!_isStopped)
                    {
                        action();
                    }
                })
            );
        }
    }

    private void Schedule(ReplicaRepair repair, long delayMs)
    {
        repair.DueUs = _loop.DueIn(delayMs);
        _due.Enqueue(repair, repair.DueUs.Value);
        _dispatch.Set(0);
    }

    private void Dispatch()
    {
        while (!_isStopped && _attempts < MaxAttempts && _due.TryPeek(out var repair, out var dueUs))
        {
            if (dueUs > _loop.NowUs)
            {
                _dispatch.Set(((dueUs - _loop.NowUs) / 1000) + 1);
                return;
            }

            _due.Dequeue();
            if (repair.DueUs == dueUs)
            {
                repair.DueUs = null;
                _ = AttemptAsync(repair);
            }
        }
    }

    private async Procedure AttemptAsync(ReplicaRepair repair)
    {
        _attempts++;
        var (before, replica) = (repair.Damage, repair.Damage.Replica);
        var delayMs = await repair.AttemptAsync();
        _attempts--;
        _dispatch.Set(0);
        if (delayMs is not null)
        {
            Schedule(repair, delayMs.Value);
        }
        else
        {
            _repairs.Remove(replica);
            _directory.Health.Failures.Resolve(FailureKind.Read, $"{replica.Partition}");
            _directory.Health.Failures.Resolve(FailureKind.Coordinator, $"{replica.Partition}");
        }

        if (delayMs is null || repair.Damage != before)
        {
            PublishSoon();
        }
    }

    // Thousands of replicas can be damaged together.
    private void PublishSoon()
    {
        if (!_publish.IsSet)
        {
            _publish.Set(PublishDelayMs);
        }
    }

    private void Publish()
    {
        if (!_isStopped)
        {
            _damage = [.. _repairs.Values.Select(repair => repair.Damage)];
            _dependencies.OnChanged();
            _scrubber.Store();
        }
    }
}
