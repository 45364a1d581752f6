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

    // Overlapping rounds could store an older offset or ACL after a newer one.
    private readonly RepeatedProcedure _synchronization;
    private readonly RepeatedProcedure _transitions;
    private GroupSynchronizer _groups;
    private MirrorConfig _config;
    private SourceCluster _source;
    private SyncResult _lastSync = new();
    private string? _transitionError;
    private long _syncedUs = -1,
        _nextWarningUs = -1;

    public MirrorSynchronizer(TargetCluster local, MirrorConfig config, SourceCluster source)
    {
        _local = local;
        _config = config;
        _source = source;
        _groups = new GroupSynchronizer(local);
        _synchronization = new RepeatedProcedure(local.Loop, SynchronizeAsync);
        _transitions = new RepeatedProcedure(local.Loop, AdvanceStatesAsync);
        _synchronization.Expedite();
        _transitions.Expedite();
    }

    /// <summary>Applies the current settings, and starts any promotion or truncation immediately.</summary>
    public void Update(MirrorConfig config, SourceCluster source, IReadOnlyList<MirrorTopic> topics)
    {
        _config = config;
        _source = source;
        _promotionNotes.RemoveOutdated(_local.Image);
        if (!_transitions.IsRunning && topics.Any(IsInTransition))
        {
            _transitions.Expedite();
        }
    }

    /// <summary>Synchronizes without waiting for the interval.</summary>
    public void SynchronizeSoon() => _synchronization.Expedite();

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
        _synchronization.Stop();
        _transitions.Stop();
    }

    private static bool IsInTransition(MirrorTopic topic) => topic.Settings.State is MirrorState.Promoting or MirrorState.Truncating;

    private async Procedure<long?> SynchronizeAsync()
    {
        if (_config.IsPaused)
        {
            // A failback pauses the mirror, and changes the groups.
            _groups = new GroupSynchronizer(_local);
            _lastSync = new SyncResult();
            return null;
        }

        // An operator turns off the ACLs before fencing the source's producers, and an earlier round must not copy that.
        var source = _source;
        var copiesAcls = _config.CopiesAcls;
        var startUs = _local.Loop.NowUs;
        var result = _lastSync = await RunRoundAsync(CopyAsync, () =>
            !_synchronization.IsStopped && !_config.IsPaused && _source == source && _config.CopiesAcls == copiesAcls
        );
        _syncedUs = result is { Error: null, IsIncomplete: false } ? startUs : _syncedUs;
        if (!_synchronization.IsStopped)
        {
            WarnIfPersistent(result.Error);
        }

        var retryMs =
            result.IsIncomplete ? RetryMs
            : result.Error is null ? long.MaxValue
            : ErrorRetryMs;
        return Math.Min(_config.SyncIntervalMs, retryMs);
    }

    private async Procedure CopyAsync(SyncContext context)
    {
        var (address, confirmed) = await _topics.RunAsync(context, _groups);
        await _groups.RunAsync(context, confirmed);
        await AclSynchronizer.RunAsync(context, address, confirmed, _groups.Groups);
    }

    private async Procedure<long?> AdvanceStatesAsync()
    {
        var result = await RunRoundAsync(
            context => new TopicTransitions(context, _groups, _promotionNotes).RunAsync(),
            () => !_transitions.IsStopped
        );
        _transitionError = result.Error ?? result.Notes.Select(note => $"{note.Topic}: {note.Text}").FirstOrDefault();
        if (result.IsIncomplete)
        {
            return RetryMs;
        }

        return !MirrorTopic.FindAll(_local.Image, _config.Name).Exists(IsInTransition) ? _config.SyncIntervalMs
            : _transitionError is null ? TransitionIntervalMs
            : RetryMs;
    }

    // An isolated broker has not learned that it was replaced, and could overwrite the offsets of a topic that was promoted meanwhile.
    // A round that may have skipped a step must neither continue nor count as complete, even if the reason has ended.
    private async Procedure<SyncResult> RunRoundAsync(Func<SyncContext, Procedure> steps, Func<bool> isWanted)
    {
        var isActive = true;
        var context = new SyncContext(_local, _source, _config, () => isActive &= _local.HasValidSession && isWanted());
        if (context.IsActive())
        {
            await steps(context);
        }

        context.Result.IsIncomplete |= !context.IsActive();
        context.Result.AddError(_local.HasValidSession ? null : $"broker {_local.NodeId} has no session with the active controller");
        return context.Result;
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
