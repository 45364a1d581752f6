using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// Decides which share session sends which request. It fetches only while the application waits for records, because every fetched record
/// is locked against other consumers and uses up a delivery attempt. Owned by the client's loop.
/// </summary>
internal sealed class ShareFetcher
{
    private readonly Dictionary<int, ShareSession> _sessions = [];
    private readonly Dictionary<SharePartition, (int Failures, long UntilUs, FetchFailure? Last)> _backoffs = [];
    private readonly ShareConsumerCore _core;
    private readonly ClientCore _client;
    private readonly LoopTimer _timer;
    private long _nextDueUs;
    private Action? _onClosed;

    public ShareFetcher(ShareConsumerCore core)
    {
        _core = core;
        _client = core.Client;
        _timer = new LoopTimer(_client.Loop, SendRequests);
    }

    /// <inheritdoc cref="ShareSession.Unacknowledged"/>
    public IEnumerable<(TopicPartition Partition, long Offset)> Unacknowledged =>
        _sessions.Values.SelectMany(session => session.Unacknowledged);

    /// <summary>Sends the pending acknowledgements without waiting for a fetch, and calls back when all have a result.</summary>
    public void Flush(Action? done = null)
    {
        var remaining = _sessions.Count + 1;
        var countDown = done is null
            ? null
            : new Action(() =>
            {
                if (--remaining == 0)
                {
                    done();
                }
            });
        foreach (var session in _sessions.Values)
        {
            session.Flush(countDown);
        }

        SendRequests();
        countDown?.Invoke();
    }

    /// <summary>Releases the records without an acknowledgement, closes the sessions, and then calls back.</summary>
    public void Close(Action onClosed)
    {
        _onClosed = onClosed;
        foreach (var session in _sessions.Values)
        {
            session.Close();
        }

        SendRequests();
    }

    /// <summary>Ends the sessions without a request.</summary>
    public void Abort(CallFailure failure)
    {
        _timer.Cancel();
        foreach (var session in _sessions.Values)
        {
            session.End(failure);
        }
    }

    /// <summary>Sends every request that is due. Call it after any state change.</summary>
    public void SendRequests()
    {
        _nextDueUs = long.MaxValue;
        var view = _client.Metadata.View;
        var wanted = GroupByLeader(view);
        foreach (var (node, session) in _sessions)
        {
            session.SendUrgent(wanted.GetValueOrDefault(node) ?? []);
        }

        if (_core.Demand > 0)
        {
            Fetch(view, wanted);
        }

        foreach (var session in _sessions.Values)
        {
            session.SendFlush();
            WakeAt(session.NextDueUs);
        }

        if (_nextDueUs != long.MaxValue)
        {
            _client.Loop.Timers.Set(_timer, _nextDueUs);
        }

        if (_onClosed is { } onClosed && !_sessions.Values.Any(session => session.IsOpen))
        {
            _onClosed = null;
            onClosed();
        }
    }

    /// <summary>Returns the assigned partitions that cannot be fetched.</summary>
    public IEnumerable<(TopicPartition, FetchObstacle)> FindObstacles(FetchWatch watch)
    {
        var view = _client.Metadata.View;
        return from assigned in _core.Membership.Assignment
            from topic in view.Topics.Values
            where topic.Id == assigned.TopicId && _core.Membership.Topics.Contains(topic.Name)
            from index in assigned.Partitions
            let partition = new TopicPartition(topic.Name, index)
            let obstacle = _client.Metadata.FindLeader(topic.Name, index) is null
                ? watch.DescribeMissingLeader(partition)
                : _sessions.GetValueOrDefault(topic.Partitions[index].Leader)?.FindObstacle(watch)
                    ?? watch.FindRecent(_backoffs.GetValueOrDefault(new SharePartition(topic.Id, partition)).Last)
            where obstacle is not null
            select (partition, obstacle.Value);
    }

    private void WakeAt(long dueUs) => _nextDueUs = Math.Min(_nextDueUs, dueUs);

    private bool IsBackingOff(long untilUs)
    {
        WakeAt(untilUs > _client.Loop.NowUs ? untilUs : long.MaxValue);
        return untilUs > _client.Loop.NowUs;
    }

    /// <summary>Returns the assigned partitions that can be fetched now, by leader.</summary>
    private Dictionary<int, HashSet<SharePartition>> GroupByLeader(ClusterView view)
    {
        var wanted = new Dictionary<int, HashSet<SharePartition>>();
        var lacksMetadata = false;
        foreach (var assigned in _core.Membership.Assignment)
        {
            var topic = view.Topics.Values.FirstOrDefault(known => known.Id == assigned.TopicId);
            foreach (var index in topic is null || _core.Membership.Topics.Contains(topic.Name) ? assigned.Partitions : [])
            {
                if (topic?.Partitions.ElementAtOrDefault(index) is not { Leader: var leader } || !view.Brokers.ContainsKey(leader))
                {
                    lacksMetadata = true;
                    continue;
                }

                var partition = new SharePartition(topic.Id, new TopicPartition(topic.Name, index));
                if (!IsBackingOff(_backoffs.GetValueOrDefault(partition).UntilUs))
                {
                    wanted.TryAdd(leader, []);
                    wanted[leader].Add(partition);
                    _sessions[leader] = _sessions.GetValueOrDefault(leader) ?? new ShareSession(_core, OnResponse);
                }
            }
        }

        if (lacksMetadata && _core.Demand > 0)
        {
            _client.Metadata.Refresh();
            WakeAt(_client.Loop.DueIn(Math.Max(1, _client.Settings.MaxBackoffMs)));
        }

        return wanted;
    }

    private void Fetch(ClusterView view, Dictionary<int, HashSet<SharePartition>> wanted)
    {
        var sources = wanted
            .Keys.Select(node => (Node: node, Session: _sessions[node]))
            .Where(each => !IsBackingOff(each.Session.BackoffUntilUs) && each.Session is { IsDraining: false, IsOverdue: false })
            .ToList();
        var waitMs = _core.Settings.Consumer.MaxFetchWaitMs;
        if (_core.Settings.AcquireMode == ShareAcquireMode.RecordLimit && sources.Count > 0)
        {
            // Concurrent fetches could each acquire the full limit, so the brokers take turns. A broker waits for records only if the
            // others had none. The timer finds a broker that has stopped responding during its turn.
            var next = sources.MinBy(each => each.Session.LastFetchUs);
            waitMs = sources.Exists(each => each != next && each.Session.HadRecords) ? 0 : waitMs / sources.Count;
            sources = _sessions.Values.Any(session => session is { IsFetching: true, IsOverdue: false }) ? [] : [next];
            WakeAt(_client.Loop.DueIn(_client.Settings.OverdueMs));
        }

        foreach (var (node, session) in sources.Where(each => !each.Session.IsBusy))
        {
            session.Fetch(view.Brokers[node], wanted[node], _core.Demand, waitMs);
        }
    }

    private void OnResponse(ShareSession session, ShareCall call, CallFailure? failure)
    {
        if (_client.DisposedFailure is not null)
        {
            return;
        }

        if (failure is not null)
        {
            HandleError(failure, session.Failures);
        }

        foreach (var (partition, result) in call.Api == ApiKey.ShareFetch ? call.Results : [])
        {
            if (result.FetchError == ErrorCode.None)
            {
                _backoffs.Remove(partition);
                continue;
            }

            var before = _backoffs.GetValueOrDefault(partition);
            var failures = before.Failures + 1;
            _backoffs[partition] = (
                failures,
                _client.Loop.DueIn(Math.Max(1, _client.GetRetryBackoffMs(failures))),
                FetchFailure.After(before.Last, $"ShareFetch failed with {result.FetchError.ProtocolName()}", _client.Loop.NowUs)
            );
            HandleError(NonRetriableErrors.Create("ShareFetch", $"{partition.TopicPartition}", result.FetchError), failures);
        }

        SendRequests();
    }

    private void HandleError(CallFailure failure, int failures)
    {
        if (NonRetriableErrors.IsDenial(failure.Error))
        {
            _core.Fail(failure);
            return;
        }

        // Leader changes and lost sessions are routine, and connections report their own failures.
        var isNotable = !failure.Error.IsRetriable() || failure.Error is ErrorCode.ShareSessionLimitReached or ErrorCode.CorruptMessage;
        if (isNotable && failures is 1 or 10 or 100)
        {
            _client.Settings.OnWarning(
                $"{failure.Message}. The consumer retries. "
                    + (
                        failure.Error == ErrorCode.ShareSessionLimitReached
                            ? "Raise the broker's group.share.max.share.sessions"
                            : "Check the broker's log"
                    )
            );
        }

        _client.Metadata.Refresh();
    }
}
