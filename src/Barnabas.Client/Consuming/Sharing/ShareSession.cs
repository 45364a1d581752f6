using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// The share session with one broker, and the records that it holds. A session lasts as long as its connection, and has at most one
/// request in flight. When it ends, the broker releases its records. Owned by the client's loop.
/// </summary>
/// <param name="core">The consumer.</param>
/// <param name="onResponse">Called after each request, with the failure of the whole request or null.</param>
internal sealed class ShareSession(ShareConsumerCore core, Action<ShareSession, ShareCall, CallFailure?> onResponse)
{
    private const int OpenEpoch = 0,
        CloseEpoch = -1;

    /// <summary>The longest fetch wait while records are held, because their acknowledgements and renewals wait for the fetch.</summary>
    private const int MaxWaitWhileHoldingMs = 200;

    private readonly List<Acquisition> _held = [];
    private List<Action> _awaitingNext = [],
        _awaitingCurrent = [];
    private HashSet<SharePartition> _partitions = [];
    private Connection? _connection;
    private ShareCall? _call;
    private FetchFailure? _failure;
    private long _lastSuccessUs = long.MinValue;
    private int _epoch = OpenEpoch;
    private bool _isFlushDue,
        _isEnding;

    /// <summary>Whether the previous session ended with a failure, so that the broker may still have it.</summary>
    private bool _isAbandoned;

    public bool IsBusy => _call is not null;

    public bool IsFetching => _call is { Api: ApiKey.ShareFetch };

    /// <summary>Whether the broker has stopped responding.</summary>
    public bool IsOverdue => _call is not null && _call.Connection.IsOverdue;

    public bool IsOpen => _connection is not null;

    /// <summary>
    /// Whether the connection must be replaced, as before its SASL session expires. The session then fetches no more, and closes when its
    /// records are acknowledged.
    /// </summary>
    public bool IsDraining => _connection?.RenewAtUs <= NowUs;

    /// <summary>Whether the last fetch acquired records.</summary>
    public bool HadRecords { get; private set; }

    public long LastFetchUs { get; private set; }

    /// <summary>The number of consecutive requests that failed as a whole.</summary>
    public int Failures { get; private set; }

    public long BackoffUntilUs { get; private set; }

    /// <summary>When a lock next expires or needs a renewal.</summary>
    public long NextDueUs =>
        _held.Count == 0
            ? long.MaxValue
            : _held.Min(held => IsBusy || !core.MayRenew(held) ? held.ExpiresUs : Math.Min(held.ExpiresUs, held.RenewAtUs));

    /// <summary>The first record of each acquisition that the application has received but not acknowledged.</summary>
    public IEnumerable<(TopicPartition Partition, long Offset)> Unacknowledged =>
        _held.SelectMany(held =>
            held.Records.Records.Where((_, index) => held.IsUnacknowledged(index))
                .Take(1)
                .Select(record => (held.Run.TopicPartition, record.Offset))
        );

    private long NowUs => core.Client.Loop.NowUs;

    /// <summary>Returns why the broker's partitions cannot be fetched, or null.</summary>
    public FetchObstacle? FindObstacle(FetchWatch watch) => watch.FindInBroker(_call?.Connection, _failure, _lastSuccessUs);

    /// <summary>Makes the next request carry the pending acknowledgements, and calls back when the broker has responded to them.</summary>
    public void Flush(Action? done = null)
    {
        _isFlushDue = true;
        if (done is null)
        {
            return;
        }

        if (_held.Exists(held => held.HasUnsent || held.IsRenewalRequested))
        {
            _awaitingNext.Add(done);
        }
        else if (_call is { Sent.Count: > 0 })
        {
            _awaitingCurrent.Add(done);
        }
        else
        {
            done();
        }
    }

    /// <summary>Releases every record that has no acknowledgement, and closes the session with its next request.</summary>
    public void Close()
    {
        _isEnding = true;
        _held.ForEach(held => held.Release(includesDelivered: true));
    }

    /// <summary>Gives up the records whose locks have ended, and sends a request that must precede the next fetch.</summary>
    /// <param name="assigned">The partitions that the next fetch would contain.</param>
    public void SendUrgent(HashSet<SharePartition> assigned)
    {
        if (!IsBusy && _connection?.Failure is { } closed)
        {
            End(closed with { Message = $"the connection to {_connection.Broker} was closed: {closed.Message}" });
            _isAbandoned = true;
        }

        // The broker rejects all acknowledgements of a partition if one concerns an expired lock, so those are never sent.
        Lose(
            held => held.ExpiresUs <= NowUs,
            static () =>
                new CallFailure(
                    ErrorCode.InvalidRecordState,
                    "the acquisition lock has expired. Process records faster, or raise the group's "
                        + "share.record.lock.duration.ms or the consumer's max.poll.interval.ms"
                )
        );
        if (IsBusy)
        {
            return;
        }

        if (IsOpen && (_isEnding || (IsDraining && _held.Count == 0)))
        {
            SendAcknowledge(Collect(), CloseEpoch);
        }
        else if (CollectRenewals() is { Count: > 0 } renewals)
        {
            // Renewals travel alone, so that a group that disables them does not reject other acknowledgements with them.
            SendAcknowledge(renewals, _epoch, isRenewal: true);
        }
        else if (_awaitingNext.Count > 0 || _held.Exists(held => !assigned.Contains(held.Records.Partition) && held.HasUnsent))
        {
            _isFlushDue = true;
            SendFlush();
        }
    }

    /// <summary>Sends the acknowledgements that no fetch has carried in time.</summary>
    public void SendFlush()
    {
        if (IsBusy || !_isFlushDue)
        {
            return;
        }

        if (Collect() is { Count: > 0 } sent)
        {
            SendAcknowledge(sent, _epoch);
        }
        else
        {
            Complete(ref _awaitingCurrent);
        }
    }

    /// <summary>Fetches, and sends the pending acknowledgements with the request. Opens the session if necessary.</summary>
    public void Fetch(BrokerAddress broker, HashSet<SharePartition> wanted, int maxRecords, int waitMs)
    {
        var settings = core.Settings.Consumer;
        _connection ??= core.Client.Endpoints.GetOrAdd(broker, ConnectionUse.Fetch).Open();
        LastFetchUs = NowUs;
        if (_isAbandoned)
        {
            // A broker that has not noticed the end of the old connection would keep its locks in the new session, until they expire.
            SendAcknowledge([], CloseEpoch);
            return;
        }

        var sent = Collect(wanted);
        waitMs = _held.Count > 0 ? Math.Min(waitMs, MaxWaitWhileHoldingMs) : waitMs;
        var request = new ShareFetchRequest
        {
            GroupId = core.Settings.GroupId,
            MemberId = core.MemberId,
            ShareSessionEpoch = _epoch,
            MaxWaitMs = waitMs,
            MinBytes = settings.MinFetchBytes,
            MaxBytes = settings.MaxFetchBytes,
            MaxRecords = maxRecords,
            BatchSize = maxRecords,
            ShareAcquireMode = (sbyte)core.Settings.AcquireMode,
        };
        var call = new ShareCall(request, wanted, _partitions, sent, settings, OnCompleted);
        _partitions = wanted;
        Send(call, waitMs);
    }

    /// <summary>Forgets the session, and fails the acknowledgements of its records.</summary>
    public void End(CallFailure failure)
    {
        Lose(_ => true, () => failure);

        // Closing the connection makes the broker release the records now, instead of when their locks expire.
        _connection?.Close(failure with { IsExpected = true });
        _connection = null;
        _epoch = OpenEpoch;
        _partitions = [];
        HadRecords = false;
        Complete(ref _awaitingNext);
    }

    private static void Complete(ref List<Action> waiting)
    {
        if (waiting is { Count: > 0 } callbacks)
        {
            waiting = [];
            callbacks.ForEach(done => done());
        }
    }

    private static CallFailure Describe(ShareCall call, string subject, ErrorCode error)
    {
        var failure = NonRetriableErrors.Create($"{call.Api}", subject, error);
        return error != ErrorCode.InvalidRecordState
            ? failure
            : failure with
            {
                Message =
                    $"{failure.Message}. The acquisition lock has ended"
                    + (call.IsRenewal ? ", or the group sets share.renew.acknowledge.enable=false" : ""),
            };
    }

    private List<Acknowledgements> Collect(HashSet<SharePartition>? only = null)
    {
        List<Acknowledgements> sent =
        [
            .. _held
                .Where(held => only?.Contains(held.Records.Partition) != false)
                .Select(held => held.Collect())
                .OfType<Acknowledgements>(),
        ];
        _held.RemoveAll(held => held.IsFinished);
        _isFlushDue &= only is not null;
        _awaitingCurrent.AddRange(_awaitingNext);
        _awaitingNext.Clear();
        return sent;
    }

    private List<Acknowledgements> CollectRenewals() =>
        [
            .. _held
                .Where(held => held.IsRenewalRequested || (held.RenewAtUs <= NowUs && core.MayRenew(held)))
                .Select(held => held.CollectRenewals())
                .OfType<Acknowledgements>(),
        ];

    private void SendAcknowledge(List<Acknowledgements> sent, int epoch, bool isRenewal = false)
    {
        var request = new ShareAcknowledgeRequest
        {
            GroupId = core.Settings.GroupId,
            MemberId = core.MemberId,
            ShareSessionEpoch = _epoch = epoch,
            IsRenewAck = isRenewal,
        };
        Send(new ShareCall(request, sent, core.Settings.Consumer, OnCompleted), 0);
    }

    private void Send(ShareCall call, int waitMs)
    {
        _call = call;
        _connection!.Send(call, (long)waitMs + core.Client.Settings.RequestTimeoutMs);
    }

    private void OnCompleted(ShareCall call)
    {
        _call = null;
        var failure =
            call.Failure is { } broken ? broken with { Message = $"{call.Api} to {call.Connection.Broker}: {broken.Message}" }
            : call.Error == ErrorCode.None || _isAbandoned ? null
            : Describe(call, $"group {core.Settings.GroupId}", call.Error);
        call.Sent.ForEach(sent => ApplyAcknowledgements(call, sent, failure));
        if (call is { IsRenewal: true, WasSent: false, Failure.Error: ErrorCode.UnsupportedVersion })
        {
            // Kafka 4.1 has no renewals. The request was not sent, so the session is intact.
            failure = null;
        }
        else if (_isAbandoned && failure is null && IsOpen)
        {
            // The broker has closed the session, or did not have it. The connection serves the next one.
            _isAbandoned = false;
            _epoch = OpenEpoch;
        }
        else if (failure is not null || _epoch == CloseEpoch || !IsOpen)
        {
            End(failure ?? new CallFailure(ErrorCode.ShareSessionNotFound, "the share session is closed"));
            _isAbandoned = failure is not null;
            _failure = failure is null ? _failure : FetchFailure.After(_failure, failure.Message, NowUs);
            BackoffUntilUs = failure is null ? 0 : core.Client.Loop.DueIn(Math.Max(1, core.Client.GetRetryBackoffMs(++Failures)));
        }
        else
        {
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
            (Failures, _failure, _lastSuccessUs) = (0, null, NowUs);
            if (call.Api == ApiKey.ShareFetch)
            {
                ApplyFetch(call);
            }
        }

        Complete(ref _awaitingCurrent);
        onResponse(this, call, failure);
    }

    private void ApplyAcknowledgements(ShareCall call, Acknowledgements sent, CallFailure? failure)
    {
        var partition = sent.Acquisition.Records.Partition;
        var error = call.Results.GetValueOrDefault(partition)?.AcknowledgeError ?? ErrorCode.UnknownServerError;
        failure ??= error == ErrorCode.None ? null : Describe(call, $"{partition.TopicPartition}", error);
        core.Results.Add(sent, failure);
        if (failure is null && call.IsRenewal)
        {
            StartLock(sent.Acquisition, call.LockMs);
        }

        LoseIfLeaderMoved(call, partition, error);
    }

    private void ApplyFetch(ShareCall call)
    {
        HadRecords = false;
        foreach (var (partition, result) in call.Results)
        {
            LoseIfLeaderMoved(call, partition, result.FetchError);
            if (result.Records is { } records)
            {
                var acquisition = new Acquisition(records, core);
                StartLock(acquisition, call.LockMs);
                _held.Add(acquisition);
                HadRecords = true;
                core.OnAcquired(acquisition);
            }
        }

        if (_isEnding)
        {
            Close();
        }
    }

    private void StartLock(Acquisition acquisition, int lockMs)
    {
        core.LockMs = lockMs > 0 ? lockMs : core.LockMs;
        var loop = core.Client.Loop;
        (acquisition.ExpiresUs, acquisition.RenewAtUs) =
            core.LockMs > 0 ? (loop.DueIn(core.LockMs), loop.DueIn(core.LockMs / 3)) : (long.MaxValue, long.MaxValue);
    }

    /// <summary>Locks exist only in the memory of the leader that granted them.</summary>
    private void LoseIfLeaderMoved(ShareCall call, SharePartition partition, ErrorCode error)
    {
        if (
            error
            is ErrorCode.NotLeaderOrFollower
                or ErrorCode.FencedLeaderEpoch
                or ErrorCode.UnknownTopicId
                or ErrorCode.UnknownTopicOrPartition
        )
        {
            Lose(held => held.Records.Partition == partition, () => Describe(call, $"{partition.TopicPartition}", error));
        }
    }

    private void Lose(Predicate<Acquisition> isLost, Func<CallFailure> describe)
    {
        foreach (var lost in _held.FindAll(isLost))
        {
            _held.Remove(lost);
            lost.Lose(describe());
            core.Results.Add(lost.Collect(), lost.Failure);
        }
    }
}
