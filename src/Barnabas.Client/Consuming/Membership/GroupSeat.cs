using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// Drives a consumer's group membership: joins on the first read, passes on the subscription, and enforces <c>max.poll.interval.ms</c>.
/// Owned by the client's loop.
/// </summary>
internal sealed class GroupSeat
{
    private readonly ClientCore _core;
    private readonly ConsumerSettings _settings;
    private readonly Func<(long SilentMs, string WorksOn)> _reader;
    private readonly Action<Action> _commit;
    private readonly Action<CallFault> _fail;
    private readonly LoopTimer _watch;
    private string[] _topics = [];
    private string? _pattern;
    private TopicPattern? _matched;
    private bool _isIn, _isOut, _hasWarned;
    private int _silences;

    /// <summary>Creates the membership without joining.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="keeper">Receives assignment changes.</param>
    /// <param name="reader">Returns the time since the last read, or 0 while a read is waiting, and a description for warnings.</param>
    /// <param name="commit">Commits the processed records, then calls its argument.</param>
    public GroupSeat(
        ClientCore core, ConsumerSettings settings, IPartitionKeeper keeper, Func<(long SilentMs, string WorksOn)> reader, Action<Action> commit)
    {
        (_core, _settings, _reader, _commit, _fail) = (core, settings, reader, commit, keeper.Fail);
        var link = new GroupLink(core, settings.Member!.GroupId, () => Member!.Tick(), keeper.Fail);
        Member = settings.UsesConsumerProtocol
            ? new ConsumerMembership(settings.Member, link, keeper)
            : new ClassicMembership(settings.Member, link, keeper);
        _watch = new LoopTimer(core.Loop, Watch);
    }

    public GroupMembership Member { get; }

    /// <summary>Subscribes to topic names or to a pattern.</summary>
    /// <inheritdoc cref="TopicPattern(ClientCore, string, bool, Action{string[]}, Action{CallFault})" path="/exception"/>
    public void Subscribe(string[] topics, string? pattern)
    {
        // With the consumer protocol, the broker matches the pattern.
        var matched = pattern is null || _settings.UsesConsumerProtocol
            ? null
            : new TopicPattern(_core, pattern, _settings.ExcludeInternalTopics, found => Member.Subscribe(found, null), _fail);
        _matched?.Close();
        (_topics, _pattern, _matched) = (topics, pattern, matched);
        if (_isIn)
        {
            Tell();
        }
    }

    /// <summary>Handles a read: joins on the first one, and rejoins after the poll interval was exceeded.</summary>
    public void Enter()
    {
        _hasWarned = false;
        if (!_isIn)
        {
            _isIn = true;
            _watch.Set(_settings.MaxPollIntervalMs / 2);
            Tell();
        }
        else if (_isOut)
        {
            _isOut = false;
            _watch.Set(_settings.MaxPollIntervalMs / 2);
            Member.Return();
        }
    }

    /// <summary>Passes new topic metadata to the member.</summary>
    public void TopicsChanged()
    {
        var topics = _core.Metadata.View.Topics;
        if (_isIn && Member.TopicsChanged(name => topics.TryGetValue(name, out var topic) ? topic.Partitions.Length : null))
        {
            _core.Metadata.Refresh();
        }
    }

    /// <summary>Leaves the group permanently.</summary>
    public void Leave(Action left)
    {
        _watch.Cancel();
        _matched?.Close();
        Member.Leave(left);
    }

    private void Tell()
    {
        if (_matched is null)
        {
            Member.Subscribe(_topics, _pattern);
        }
        else
        {
            _matched.Ask();
        }
    }

    private void Watch()
    {
        var (silentMs, worksOn) = _reader();
        if (silentMs >= _settings.MaxPollIntervalMs)
        {
            _isOut = true;
            _core.Settings.OnWarning($"{worksOn} for {silentMs} ms: the consumer leaves its group until the next read. "
                + "Do less work per record, or raise max.poll.interval.ms");
            var silence = ++_silences;
            _commit(() =>
            {
                // During the commit, the application may have resumed reading, or even exceeded the interval again.
                if (_isOut && silence == _silences)
                {
                    Member.StepOut();
                }
            });
            return;
        }

        if (silentMs >= _settings.MaxPollIntervalMs / 2 && !_hasWarned)
        {
            _hasWarned = true;
            _core.Settings.OnWarning($"{worksOn} for {silentMs} ms; at {_settings.MaxPollIntervalMs} ms (max.poll.interval.ms) the consumer leaves its group");
        }

        _watch.Set(silentMs < _settings.MaxPollIntervalMs / 2 ? (_settings.MaxPollIntervalMs / 2) - silentMs : _settings.MaxPollIntervalMs - silentMs);
    }
}
