using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// Drives a consumer's group membership: joins on the first read, passes on the subscription, and enforces <c>max.poll.interval.ms</c>.
/// Owned by the client's loop.
/// </summary>
internal sealed class MembershipManager
{
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly Func<(long IdleMs, string Activity)> _getReaderStatus;
    private readonly Action<Action> _commit;
    private readonly Action<CallFailure> _fail;
    private readonly GroupMemberHost _host;
    private readonly LoopTimer _pollTimer,
        _rejoinTimer;
    private string[] _topics = [];
    private string? _pattern;
    private PatternSubscription? _matcher;
    private bool _hasJoined,
        _hasTimedOut,
        _isDenied,
        _hasWarned;
    private int _timeouts;

    /// <summary>Creates the membership without joining.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="listener">Receives assignment changes.</param>
    /// <param name="fail">Receives the errors that end one read loop, but not the consumer.</param>
    /// <param name="getReaderStatus">Returns the time since the last read, or 0 while a read is waiting, and a description for
    /// warnings.</param>
    /// <param name="commit">Commits the processed records, then calls its argument.</param>
    public MembershipManager(
        ClientCore core,
        ConsumerSettings settings,
        IAssignmentListener listener,
        Action<CallFailure> fail,
        Func<(long IdleMs, string Activity)> getReaderStatus,
        Action<Action> commit
    )
    {
        _core = core;
        _settings = settings;
        _getReaderStatus = getReaderStatus;
        _commit = commit;
        _fail = fail;
        _host = new GroupMemberHost(core, settings.Member!.GroupId, () => Member!.Tick(), listener.Fail) { Denied = OnDenied };
        Member = settings.UsesConsumerProtocol
            ? new ConsumerMembership(settings.Member, _host, listener)
            : new ClassicMembership(settings.Member, _host, listener);
        _pollTimer = new LoopTimer(core.Loop, CheckPollInterval);
        _rejoinTimer = new LoopTimer(core.Loop, Member.ResumeAfterPollTimeout);
    }

    public GroupMembership Member { get; }

    /// <summary>Subscribes to topic names or to a pattern.</summary>
    /// <inheritdoc cref="PatternSubscription(ClientCore, string, bool, Action{string[]}, Action{CallFailure})" path="/exception"/>
    public void Subscribe(string[] topics, string? pattern)
    {
        // With the consumer protocol, the broker matches the pattern.
        var matcher =
            pattern is null || _settings.UsesConsumerProtocol
                ? null
                : new PatternSubscription(_core, pattern, _settings.ExcludeInternalTopics, found => Member.Subscribe(found, null), _fail);
        _matcher?.Close();
        _topics = topics;
        _pattern = pattern;
        _matcher = matcher;
        if (_hasJoined)
        {
            ApplySubscription();
        }
    }

    /// <summary>Handles a read: joins on the first one, and rejoins after a denial or an exceeded poll interval.</summary>
    public void OnRead()
    {
        _hasWarned = false;
        if (!_hasJoined)
        {
            _hasJoined = true;
            _pollTimer.Set(_settings.MaxPollIntervalMs / 2);
            ApplySubscription();
        }
        else if (_hasTimedOut)
        {
            _hasTimedOut = _isDenied = false;
            _pollTimer.Set(_settings.MaxPollIntervalMs / 2);
            Member.ResumeAfterPollTimeout();
        }
        else if (_isDenied)
        {
            // An application may start its next loop immediately.
            _isDenied = false;
            _rejoinTimer.Set(_core.Settings.MaxBackoffMs);
        }
    }

    /// <inheritdoc cref="ConsumerCore.FindOutage"/>
    public string? FindOutage(long minMs) =>
        _hasTimedOut ? "it has exceeded max.poll.interval.ms, and has left its group" : _host.FindOutage(minMs);

    /// <summary>Passes new topic metadata to the member.</summary>
    public void OnTopicsChanged()
    {
        var topics = _core.Metadata.View.Topics;
        if (_hasJoined && Member.OnTopicsChanged(name => topics.TryGetValue(name, out var topic) ? topic.Partitions.Length : null))
        {
            _core.Metadata.Refresh();
        }
    }

    /// <summary>Leaves the group permanently.</summary>
    public void Leave(Action onLeft)
    {
        _pollTimer.Cancel();
        _rejoinTimer.Cancel();
        _matcher?.Close();
        Member.Leave(onLeft);
    }

    /// <summary>Leaves until the next read loop. Without heartbeats, the group would give the member's partitions to another one.</summary>
    private void OnDenied(CallFailure failure)
    {
        _isDenied = true;
        Member.LeaveOnPollTimeout();
        _fail(failure);
    }

    private void ApplySubscription()
    {
        if (_matcher is null)
        {
            Member.Subscribe(_topics, _pattern);
        }
        else
        {
            _matcher.Refresh();
        }
    }

    private void CheckPollInterval()
    {
        var (idleMs, activity) = _getReaderStatus();
        if (idleMs >= _settings.MaxPollIntervalMs)
        {
            _hasTimedOut = true;
            _rejoinTimer.Cancel();
            _core.Settings.OnWarning(
                $"{activity} for {idleMs} ms: the consumer leaves its group until the next read. "
                    + "Do less work per record, or raise max.poll.interval.ms"
            );
            var timeout = ++_timeouts;
            _commit(() =>
            {
                // During the commit, the application may have resumed reading, or even exceeded the interval again.
                if (_hasTimedOut && timeout == _timeouts)
                {
                    Member.LeaveOnPollTimeout();
                }
            });
            return;
        }

        if (idleMs >= _settings.MaxPollIntervalMs / 2 && !_hasWarned)
        {
            _hasWarned = true;
            _core.Settings.OnWarning(
                $"{activity} for {idleMs} ms; at {_settings.MaxPollIntervalMs} ms (max.poll.interval.ms) the consumer leaves its group"
            );
        }

        _pollTimer.Set(
            idleMs < _settings.MaxPollIntervalMs / 2 ? (_settings.MaxPollIntervalMs / 2) - idleMs : _settings.MaxPollIntervalMs - idleMs
        );
    }
}
