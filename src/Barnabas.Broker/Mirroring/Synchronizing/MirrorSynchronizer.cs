using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Broker.Mirroring.Synchronizing.Acls;
using Barnabas.Broker.Mirroring.Synchronizing.Groups;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>
/// Schedules the work of a mirror that one broker does for the whole cluster. State changes and the synchronization with the source are
/// separate cycles, so that a source that hangs does not delay a forced promotion. Every step is idempotent, so two brokers may briefly
/// both have this role. Owned by the mirrors' loop.
/// </summary>
internal sealed class MirrorSynchronizer
{
    private const long TransitionIntervalMs = 50,
        RetryMs = 250,
        ErrorRetryMs = 1_000,
        WarningIntervalMs = 600_000,
        WarningDelayMs = 10_000;

    private readonly TargetCluster _local;
    private readonly TopicSynchronizer _topics = new();
    private readonly PromotionNotes _promotionNotes = new();
    private readonly LoopTimer _syncTimer,
        _transitionTimer;
    private GroupSynchronizer _groups;
    private MirrorConfig _config;
    private SourceCluster _source;
    private SyncResult _lastSync = new();
    private string? _transitionError;
    private long _syncedUs = -1,
        _nextWarningUs = -1;
    private bool _isSyncing,
        _isSyncDue,
        _isStopped;

    public MirrorSynchronizer(TargetCluster local, MirrorConfig config, SourceCluster source)
    {
        _local = local;
        _config = config;
        _source = source;
        _groups = new GroupSynchronizer(local);
        _syncTimer = new LoopTimer(local.Loop, Synchronize);
        _transitionTimer = new LoopTimer(local.Loop, AdvanceStates);
        _syncTimer.Set(0);
        _transitionTimer.Set(0);
    }

    /// <summary>Applies the current settings, and starts any promotion or truncation immediately.</summary>
    public void Update(MirrorConfig config, SourceCluster source, IReadOnlyList<MirrorTopic> topics)
    {
        _config = config;
        _source = source;
        _promotionNotes.RemoveOutdated(_local.Image);
        if (_transitionTimer.IsSet && topics.Any(IsInTransition))
        {
            _transitionTimer.Set(0);
        }
    }

    /// <summary>Synchronizes without waiting for the interval.</summary>
    public void SynchronizeSoon()
    {
        _isSyncDue = _isSyncing;
        if (!_isSyncing)
        {
            _syncTimer.Set(0);
        }
    }

    /// <summary>Returns the mirror's status without its partitions.</summary>
    public DescribeStatisticsResponse.Mirror Describe() =>
        new()
        {
            Name = _config.Name,
            IsSynchronizer = true,
            SyncAgeMs = _syncedUs < 0 ? -1 : (_local.Loop.NowUs - _syncedUs) / 1000,
            Error = _transitionError ?? _lastSync.Error ?? "",
            SourceClusterId = _lastSync.SourceClusterId,
            SourceTopics = _lastSync.SourceTopics,
            Notes = [.. _lastSync.Notes, .. _promotionNotes.Texts.Select(text => new DescribeStatisticsResponse.Note { Text = text })],
        };

    public void Stop()
    {
        _isStopped = true;
        _syncTimer.Cancel();
        _transitionTimer.Cancel();
    }

    private static bool IsInTransition(MirrorTopic topic) => topic.Settings.State is MirrorState.Promoting or MirrorState.Truncating;

    private void Synchronize()
    {
        // Overlapping rounds could store an older offset or ACL after a newer one.
        Check.That(!_isSyncing);
        if (_config.IsPaused)
        {
            // A failback pauses the mirror, and changes the groups.
            _groups = new GroupSynchronizer(_local);
            _lastSync = new SyncResult();
            return;
        }

        // An operator turns off the ACLs before fencing the source's producers, and an earlier round must not copy that.
        var source = _source;
        var copiesAcls = _config.CopiesAcls;
        var startUs = _local.Loop.NowUs;
        var context = new SyncContext(_local, source, _config, () =>
            !_isStopped && !_config.IsPaused && _source == source && _config.CopiesAcls == copiesAcls
        );
        _isSyncing = true;
        _isSyncDue = false;
        _topics.Run(context, _groups, (address, confirmed) =>
            _groups.Run(context, confirmed, () =>
                AclSynchronizer.Run(context, address, confirmed, _groups.Groups, () => OnSynchronized(context.Result, startUs))
            )
        );
    }

    private void OnSynchronized(SyncResult result, long startUs)
    {
        _isSyncing = false;
        _lastSync = result;
        _syncedUs = result is { Error: null, IsIncomplete: false } ? startUs : _syncedUs;
        if (!_isStopped)
        {
            WarnIfPersistent(result.Error);
            _syncTimer.Set(
                _isSyncDue
                    ? 0
                    : Math.Min(
                        _config.SyncIntervalMs,
                        result.IsIncomplete ? RetryMs
                            : result.Error is null ? long.MaxValue
                            : ErrorRetryMs
                    )
            );
        }
    }

    private void AdvanceStates()
    {
        var context = new SyncContext(_local, _source, _config, () => !_isStopped);
        new TopicTransitions(context, _groups, _promotionNotes).Run(() =>
        {
            _transitionError = context.Result.Error ?? context.Result.Notes.Select(note => $"{note.Topic}: {note.Text}").FirstOrDefault();
            if (!_isStopped)
            {
                _transitionTimer.Set(
                    !MirrorTopic.FindAll(_local.Image, _config.Name).Exists(IsInTransition) ? _config.SyncIntervalMs
                    : _transitionError is null ? TransitionIntervalMs
                    : RetryMs
                );
            }
        });
    }

    private void WarnIfPersistent(string? error)
    {
        _nextWarningUs =
            error is null ? -1
            : _nextWarningUs < 0 ? _local.Loop.DueIn(WarningDelayMs)
            : _nextWarningUs;
        if (error is not null && _local.Loop.NowUs >= _nextWarningUs)
        {
            _nextWarningUs = _local.Loop.DueIn(WarningIntervalMs);
            _local.Broker.Log.Warn("mirror", $"The mirror '{_config.Name}' cannot synchronize, and retries: {error}");
        }
    }
}
