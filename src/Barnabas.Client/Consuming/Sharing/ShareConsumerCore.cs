using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// The state of a share consumer between its sessions and its read loop. Owned by the client's loop, except for the members that are
/// documented as safe on any thread.
/// </summary>
internal sealed class ShareConsumerCore
{
    /// <summary>How long an acknowledgement waits for others, or for a fetch that can carry it.</summary>
    private const int LingerMs = 25;

    /// <summary>How long fetched records wait for another read loop. Releasing them earlier would use up a delivery attempt.</summary>
    private const int KeepWithoutReaderMs = 1000;

    private readonly Queue<Acquisition> _buffered = new();
    private readonly ShareFetcher _fetcher;
    private readonly TopicWatch _topics;
    private readonly FetchWatch _fetches;
    private readonly LoopTimer _lingerTimer,
        _releaseTimer,
        _pollTimer,
        _closeTimer;
    private TaskCompletionSource<Acquisition?>? _waiter;
    private CallFailure? _failure;
    private Action? _onClosed;
    private int _demand,
        _isLingering,
        _isReading;
    private bool _wantsRecords,
        _isPreparing;
    private volatile bool _isClosing,
        _isSubscribed;
    private volatile int _lockMs;
    private volatile string? _preparationFailure;

    public ShareConsumerCore(ClientCore client, ShareSettings settings)
    {
        Client = client;
        Settings = settings;
        Results = new AcknowledgementResults(settings, client.Settings.OnWarning);
        _fetcher = new ShareFetcher(this);
        Membership = new ShareMembership(client, settings, _fetcher.SendRequests, Fail);
        _topics = new TopicWatch(client, [], Fail);
        _fetches = new FetchWatch(client, settings.Consumer, _fetcher.FindObstacles);
        client.FindFetchOutage = _fetches.FindOutage;
        _lingerTimer = new LoopTimer(client.Loop, () =>
        {
            Interlocked.Exchange(ref _isLingering, 0);
            _fetcher.Flush();
        });
        _releaseTimer = new LoopTimer(client.Loop, ReleaseBuffered);
        _closeTimer = new LoopTimer(client.Loop, () =>
        {
            WarnOfRecordsInProgress();
            CloseSessions();
        });

        // A partition is assigned to only some of the members, so a member that has stopped reading must not keep it.
        _pollTimer = new LoopTimer(client.Loop, () => Membership.Leave(() => { }));
        client.Metadata.Changed = () =>
        {
            _topics.Check(client.Metadata.View);
            _fetcher.SendRequests();
        };
    }

    /// <summary>The client. Safe on any thread.</summary>
    public ClientCore Client { get; }

    /// <summary>The settings. Safe on any thread.</summary>
    public ShareSettings Settings { get; }

    public ShareMembership Membership { get; }

    public AcknowledgementResults Results { get; }

    public string MemberId => Membership.MemberId;

    /// <summary>The number of records that the read loop waits for, or 0.</summary>
    public int Demand => _waiter is null ? 0 : _demand;

    /// <summary>The lock duration that a broker last reported, or 0. Safe on any thread.</summary>
    public int LockMs
    {
        get => _lockMs;
        set => _lockMs = value;
    }

    /// <summary>Why the read loop cannot prepare its next record, or null. Safe on any thread.</summary>
    public string? PreparationFailure
    {
        get => _preparationFailure;
        set => _preparationFailure = value;
    }

    /// <summary>Whether disposal has begun. Safe on any thread.</summary>
    public bool IsClosing => _isClosing;

    private bool IsReading => Volatile.Read(ref _isReading) == 1;

    /// <summary>Replaces the subscription. Safe on any thread.</summary>
    public void Subscribe(string[] topics)
    {
        Client.Run(() =>
        {
            Array.ForEach(_topics.Topics, Client.Metadata.RemoveTopic);
            _topics.Topics = topics;
            Membership.Subscribe(topics);
            if (_wantsRecords)
            {
                _topics.Request();
            }
        });
        _isSubscribed = true;
    }

    /// <summary>Claims the consumer for a read loop. Safe on any thread.</summary>
    /// <exception cref="InvalidOperationException">There is no subscription, or another loop is reading.</exception>
    public void BeginReading()
    {
        if (!_isSubscribed || Interlocked.Exchange(ref _isReading, 1) == 1)
        {
            throw new InvalidOperationException(
                _isSubscribed
                    ? "Another loop is already reading from this consumer. Use HandleAsync to process records concurrently."
                    : "The consumer has no topics. Call Subscribe before reading."
            );
        }

        Client.Run(() =>
        {
            _wantsRecords = true;
            _releaseTimer.Cancel();
            _topics.Request();
            _fetches.Start();
        });
    }

    /// <summary>Waits for records that are not delivered yet. Returns null when the consumer is closing. Safe on any thread.</summary>
    /// <param name="demand">The number of records to fetch, if none are buffered.</param>
    public Task<Acquisition?> TakeAsync(int demand)
    {
        var waiter = new TaskCompletionSource<Acquisition?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Client.Run(() =>
        {
            _waiter = waiter;
            _demand = Math.Min(demand, Settings.Consumer.MaxPollRecords);
            _pollTimer.Cancel();
            if (!TryCompleteWaiter())
            {
                Membership.Join();
                _fetcher.SendRequests();
            }
        });
        return waiter.Task;
    }

    /// <summary>
    /// Reports whether the read loop waits for a deserializer's preparation. That wait renews the locks, and does not count against
    /// <c>max.poll.interval.ms</c>. Safe on any thread.
    /// </summary>
    public void SetPreparing(bool isPreparing) =>
        Client.Run(() =>
        {
            _isPreparing = isPreparing;
            foreach (var acquisition in _buffered)
            {
                acquisition.NoteProgress();
            }

            _pollTimer.Set(Settings.Consumer.MaxPollIntervalMs);
            _fetcher.SendRequests();
        });

    /// <summary>Withdraws the read loop's demand, while its records remain in progress. Safe on any thread.</summary>
    public void StopFetching() =>
        Client.Run(() =>
        {
            _waiter = null;
            _failure = null;
            _wantsRecords = false;
            _releaseTimer.Set(KeepWithoutReaderMs);
            _pollTimer.Set(Settings.Consumer.MaxPollIntervalMs);
        });

    /// <summary>Frees the consumer for another read loop. Safe on any thread.</summary>
    public void EndReading()
    {
        StopFetching();
        Volatile.Write(ref _isReading, 0);
        Client.Run(CloseSessions);
    }

    /// <summary>Schedules a new acknowledgement. Safe on any thread.</summary>
    public void OnAcknowledged(Acquisition acquisition)
    {
        if (acquisition.Failure is not null)
        {
            ReportLost(acquisition);
        }
        else if (Interlocked.Exchange(ref _isLingering, 1) == 0)
        {
            Client.Run(() => _lingerTimer.Set(LingerMs));
        }
    }

    /// <summary>Renews the locks of an acquisition now. Safe on any thread.</summary>
    public void Renew(Acquisition acquisition) =>
        Client.Run(() =>
        {
            acquisition.NoteProgress();
            acquisition.IsRenewalRequested = true;
            _fetcher.SendRequests();
            if (acquisition is { Failure: not null, IsRenewalRequested: true })
            {
                Results.Add(acquisition.CollectRenewals(), acquisition.Failure);
            }
        });

    /// <summary>Sends the pending acknowledgements, and returns the results since the last commit. Safe on any thread.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, BarnabasException?>> CommitAsync()
    {
        var committed = new TaskCompletionSource<IReadOnlyDictionary<TopicPartition, BarnabasException?>>(
            TaskCreationOptions.RunContinuationsAsynchronously
        );
        Client.Run(() =>
        {
            Results.BeginCommit();
            _fetcher.Flush(() => committed.SetResult(Results.EndCommit()));
        });
        return committed.Task;
    }

    /// <summary>Ends the read loop, acknowledges, releases and leaves the group, within the close timeout. Safe on any thread.</summary>
    public async Task CloseAsync()
    {
        _isClosing = true;
        TaskCompletionSource left = new(TaskCreationOptions.RunContinuationsAsynchronously),
            closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Client.Run(() =>
        {
            TryCompleteWaiter();
            ReleaseBuffered();
            _topics.Close();
            _fetches.Close();
            Membership.Leave(left.SetResult);

            // The records in progress get half of the time, and the last acknowledgements get the rest.
            _onClosed = closed.SetResult;
            _closeTimer.Set(IsReading ? Settings.Consumer.CloseTimeoutMs / 2 : 0);
        });
        await Task.WhenAll(left.Task, closed.Task)
            .WaitAsync(TimeSpan.FromMilliseconds(Settings.Consumer.CloseTimeoutMs), ClientPlatform.Current.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var failure = new CallFailure(ErrorCode.RequestTimedOut, "the consumer was disposed before the broker responded");
        Client.Run(() => _fetcher.Abort(failure));
        await Client.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Whether the locks of an acquisition are renewed automatically.</summary>
    public bool MayRenew(Acquisition acquisition) =>
        _isPreparing || (Settings.EnableAutoRenew && IsReading && acquisition.IdleMs < Settings.Consumer.MaxPollIntervalMs);

    /// <summary>Buffers fetched records for the read loop.</summary>
    public void OnAcquired(Acquisition acquisition)
    {
        if (acquisition.Records.Corruption is { } corruption)
        {
            Client.Settings.OnWarning($"{corruption.Message} The batch's records are released");
        }

        if (acquisition.HasUnsent)
        {
            OnAcknowledged(acquisition);
        }

        _buffered.Enqueue(acquisition);
        if (!TryCompleteWaiter() && (_isClosing || !_wantsRecords) && !_releaseTimer.IsSet)
        {
            _releaseTimer.Set(_isClosing ? 0 : KeepWithoutReaderMs);
        }
    }

    /// <inheritdoc cref="ConsumerCore.FindOutage"/>
    public string? FindOutage(long minMs) => Membership.FindOutage(minMs) ?? _topics.Missing;

    /// <summary>Ends the current read loop with an error, after the buffered records.</summary>
    public void Fail(CallFailure failure)
    {
        // A failure between loops is dropped: the next loop repeats the request, which may succeed by then.
        _failure ??= _wantsRecords ? failure : null;
        TryCompleteWaiter();
    }

    private void ReportLost(Acquisition acquisition) => Client.Run(() => Results.Add(acquisition.Collect(), acquisition.Failure));

    private bool TryCompleteWaiter()
    {
        while (_buffered.TryPeek(out var first) && !first.HasBuffered)
        {
            _buffered.Dequeue();
        }

        if (_waiter is not { } waiter || !(_isClosing || _buffered.Count > 0 || _failure is not null))
        {
            return false;
        }

        _waiter = null;
        _pollTimer.Set(Settings.Consumer.MaxPollIntervalMs);
        if (_isClosing || _buffered.Count > 0)
        {
            waiter.SetResult(_isClosing ? null : _buffered.Peek());
        }
        else
        {
            waiter.SetException(new BarnabasException(_failure!));
            _failure = null;
        }

        return true;
    }

    private void ReleaseBuffered()
    {
        while (_buffered.TryDequeue(out var acquisition))
        {
            acquisition.Release(includesDelivered: false);
        }

        _fetcher.Flush();
    }

    private void WarnOfRecordsInProgress()
    {
        foreach (var (partition, offset) in IsReading ? _fetcher.Unacknowledged.DistinctBy(each => each.Partition) : [])
        {
            Client.Settings.OnWarning(
                $"{partition}: the record at offset {offset} is released, because it was still in progress after the disposal had waited "
                    + $"{Settings.Consumer.CloseTimeoutMs / 2} ms. End the read loop before the disposal, or raise DisposeTimeout"
            );
        }
    }

    private void CloseSessions()
    {
        if (_onClosed is { } onClosed)
        {
            _onClosed = null;
            _fetcher.Close(onClosed);
        }
    }
}
