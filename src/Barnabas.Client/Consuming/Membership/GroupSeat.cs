using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// Has a consumer's member join its group, tells it what to read, and takes it out when the user has stopped asking for records. Owned by the
/// client's loop.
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

    /// <summary>A seat that nobody has taken yet.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">Whose member this is.</param>
    /// <param name="keeper">Keeps the partitions.</param>
    /// <param name="reader">How long no record was asked for, and which one is worked on; 0 while somebody waits for one.</param>
    /// <param name="commit">Commits what is done, and calls back.</param>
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

    /// <summary>What to read, by names or by a pattern.</summary>
    /// <inheritdoc cref="TopicPattern(ClientCore, string, bool, Action{string[]}, Action{CallFault})" path="/exception"/>
    public void Subscribe(string[] topics, string? pattern)
    {
        // With the other protocol brokers match.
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

    /// <summary>The user asks for records: joins with the first question, and again with the first behind a long silence.</summary>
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

    /// <summary>The cluster has said something new of its topics.</summary>
    public void TopicsChanged()
    {
        var topics = _core.Metadata.View.Topics;
        if (_isIn && Member.TopicsChanged(name => topics.TryGetValue(name, out var topic) ? topic.Partitions.Length : null))
        {
            _core.Metadata.Refresh();
        }
    }

    /// <summary>Goes for good.</summary>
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
            _core.Settings.OnWarning($"{worksOn} for {silentMs} ms: the partitions go to other members until a record is asked for. "
                + "Do less for each record, or raise max.poll.interval.ms");
            var silence = ++_silences;
            _commit(() =>
            {
                // The user may have come back meanwhile, and even have fallen silent again.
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
            _core.Settings.OnWarning($"{worksOn} for {silentMs} ms now; at {_settings.MaxPollIntervalMs} ms the partitions go to other members");
        }

        _watch.Set(silentMs < _settings.MaxPollIntervalMs / 2 ? (_settings.MaxPollIntervalMs / 2) - silentMs : _settings.MaxPollIntervalMs - silentMs);
    }
}
