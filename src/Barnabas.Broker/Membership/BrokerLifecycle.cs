using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Registers this broker and sends its heartbeats. Every heartbeat carries the complete state, so one that reports a directory does not
/// unfence a broker that is starting or shutting down. Any thread may use it; heartbeats are sent in the order in which they are created.
/// </summary>
/// <param name="brokerId">This broker's ID.</param>
/// <param name="controller">The channel to the active controller.</param>
/// <param name="quorum">Provides the metadata offset, and the loop for timers.</param>
/// <param name="intervalMs">The interval between periodic heartbeats.</param>
/// <param name="isSingleNode">Whether the only controller runs in this node, in which case no periodic heartbeats are sent.</param>
/// <param name="sessionTimeoutMs">The time without heartbeats after which the controller fences this broker.</param>
public sealed class BrokerLifecycle(
    int brokerId,
    ControllerChannel controller,
    QuorumDriver quorum,
    long intervalMs = 0,
    bool isSingleNode = true,
    long sessionTimeoutMs = 0
) : IMetadataSubscriber
{
    // The heartbeat interval while the broker waits to be unfenced or to shut down.
    private const long FastHeartbeatMs = 20;
    private const long ShutdownTimeoutMs = 5_000;
    private const long RegisterRetryMs = 100;
    private readonly Lock _lock = new();
    private long _brokerEpoch = -1;
    private bool _wantsFence = true,
        _wantsShutDown,
        _isSingleNode = isSingleNode,
        _isHeartbeating;

    // The send time of the last heartbeat whose response confirmed that the broker is unfenced.
    private long _confirmedUs;
    private long _sentUs;
    private ImmutableArray<Uuid> _offline = [],
        _cordoned = [];
    private (List<BrokerHeartbeatRequest.Impaired> Directories, int[] LostFollowers, int MinInsyncReplicas) _impaired = ([], [], 0);
    private volatile List<Uuid> _demoted = [];
    private (Uuid TopicId, int Partition, int MinIsrForCopy)[] _damaged = [];

    // The number of resignations, how many of them the controller has responded to, and the end of its metadata at that time.
    private long _resignations,
        _settledResignations,
        _resignedEndOffset;

    /// <summary>The epoch of this registration, or -1 before the broker is registered.</summary>
    public long BrokerEpoch => Volatile.Read(ref _brokerEpoch);

    /// <summary>
    /// Returns whether the last <see cref="ReportDamaged"/>, which had this many replicas, may lack some. Every heartbeat calls it, on any
    /// thread.
    /// </summary>
    public Func<int, bool> IsDamageIncomplete { get; set; } = static _ => true;

    /// <summary>The impaired directories that the controller has demoted, according to its last response.</summary>
    public IReadOnlyList<Uuid> DemotedDirectories => _demoted;

    /// <summary>
    /// False once the session may have expired, for example after a network partition or a long pause. Other brokers may then lead this
    /// broker's partitions, and its state may be stale. Any thread may read it.
    /// </summary>
    /// <remarks>It is also false after <see cref="Resign"/>, until the metadata shows which leaderships have moved.</remarks>
    public bool HasValidSession =>
        IsConfirmed
        && Volatile.Read(ref _settledResignations) == Volatile.Read(ref _resignations)
        && quorum.Publisher.Image.EndOffset >= Volatile.Read(ref _resignedEndOffset);

    /// <summary>Whether the controller has confirmed within the session timeout that the broker is not fenced. Thread-safe.</summary>
    public bool IsConfirmed =>
        Volatile.Read(ref _isSingleNode)
        || quorum.Dependencies.Clock.MonotonicUs - Volatile.Read(ref _confirmedUs) < sessionTimeoutMs * 1000;

    /// <summary>
    /// Registers the broker as fenced. While the previous incarnation's session is still active, or the controller cannot write its
    /// log, retries for <paramref name="remainingMs"/>. <paramref name="done"/> runs on the metadata loop, and so does
    /// <paramref name="postponed"/>, once, if the previous incarnation is in the way.
    /// </summary>
    public void Register(
        BrokerRegistrationRequest request,
        long remainingMs,
        Action<ErrorCode, BrokerRegistrationResponse?> done,
        Action? postponed = null
    ) => controller.Send<BrokerRegistrationResponse>(request, BrokerRegistrationRequest.HighestVersion, long.MaxValue, (error, response) =>
        {
            var rejection = response?.ErrorCode ?? ErrorCode.None;
            if ((rejection == ErrorCode.DuplicateBrokerRegistration || (rejection.IsRetriable() && !_isSingleNode)) && remainingMs > 0)
            {
                if (rejection == ErrorCode.DuplicateBrokerRegistration)
                {
                    postponed?.Invoke();
                    postponed = null;
                }

                // The controller in this process waits for one session at most, which a restart would begin again.
                var elapsedMs = rejection == ErrorCode.DuplicateBrokerRegistration && quorum.Node.Raft.IsLeader ? 0 : RegisterRetryMs;
                new LoopTimer(quorum.Loop, () => Register(request, remainingMs - elapsedMs, done, postponed)).Set(RegisterRetryMs);
                return;
            }

            Volatile.Write(ref _brokerEpoch, response?.BrokerEpoch ?? -1);
            done(error, response);
        });

    /// <summary>
    /// Requests unfencing. <paramref name="done"/> runs on the metadata loop once the broker is unfenced, or after an error that is not
    /// retriable.
    /// </summary>
    public void Unfence(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            _wantsFence = false;
        }

        HeartbeatUntil(
            result => !result.IsFenced,
            (error, result) =>
            {
                done(error, result);
                _isHeartbeating = true;
                ScheduleHeartbeat();
            }
        );
    }

    /// <summary>Starts periodic heartbeats, because another node may now become the controller. Call it on the metadata loop.</summary>
    public void OnOtherVoterAdded()
    {
        if (_isSingleNode)
        {
            Volatile.Write(ref _confirmedUs, quorum.Dependencies.Clock.MonotonicUs);
            Volatile.Write(ref _isSingleNode, false);
            if (_isHeartbeating)
            {
                ScheduleHeartbeat();
            }
        }
    }

    /// <summary>
    /// Sends an immediate heartbeat, because a new controller fences a dead broker only when it has heard from a successor. Call it on the
    /// metadata loop.
    /// </summary>
    public void OnControllerElected()
    {
        lock (_lock)
        {
            if (_isHeartbeating && !_wantsShutDown)
            {
                SendHeartbeat((_, _) => { });
            }
        }
    }

    /// <summary>
    /// Requests a controlled shutdown. <paramref name="done"/> runs on the metadata loop once the broker leads no partitions, after an
    /// error that is not retriable, or after a timeout.
    /// </summary>
    public void ShutDown(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            _wantsShutDown = true;
        }

        // Waiting indefinitely for a missing controller would get the process killed, which needs more recovery than a clean stop.
        var isDone = false;
        LoopTimer? timeout = null;
        void End(ErrorCode error, BrokerHeartbeatResponse? result)
        {
            timeout?.Cancel();
            if (!isDone)
            {
                isDone = true;
                done(error, result);
            }
        }

        if (!Volatile.Read(ref _isSingleNode))
        {
            quorum.Post(() =>
            {
                timeout = new LoopTimer(quorum.Loop, () => End(ErrorCode.RequestTimedOut, null));
                timeout.Set(ShutdownTimeoutMs);
            });
        }

        HeartbeatUntil(result => result.ShouldShutDown, End);
    }

    /// <summary>
    /// Describes logs in an extra heartbeat. <paramref name="done"/> runs on the metadata loop, unless the broker is shutting down.
    /// </summary>
    public void ReportLogEnds(List<BrokerHeartbeatRequest.LogEnd> logEnds, Action done)
    {
        lock (_lock)
        {
            if (!_wantsShutDown)
            {
                SendHeartbeat((_, _) => done(), logEnds);
            }
        }
    }

    /// <summary>Reports a failed log directory.</summary>
    public void ReportOffline(Uuid directory)
    {
        lock (_lock)
        {
            _offline = _offline.Add(directory);
            ReportDirectories();
        }
    }

    /// <summary>Stops trusting the session, because leaderships are about to move although it has not expired. Thread-safe.</summary>
    public void Resign() => Interlocked.Increment(ref _resignations);

    /// <summary>Reports all impaired directories and lost followers, with this broker's default of <c>min.insync.replicas</c>.</summary>
    public void ReportImpaired(List<BrokerHeartbeatRequest.Impaired> directories, int[] lostFollowers, int minInsyncReplicas)
    {
        lock (_lock)
        {
            var isUnchanged =
                directories.Select(Identify).SequenceEqual(_impaired.Directories.Select(Identify))
                && lostFollowers.SequenceEqual(_impaired.LostFollowers);
            _impaired = (directories, lostFollowers, directories.Count == 0 ? 0 : minInsyncReplicas);

            // The broker of the only controller needs no heartbeats for its session, but demotions need them.
            var isDue = _isSingleNode && quorum.Dependencies.Clock.MonotonicUs - _sentUs >= intervalMs * 1000L;
            if ((isDue || !isUnchanged) && !_wantsShutDown)
            {
                ReportDirectories();
            }
        }

        static (Uuid, sbyte) Identify(BrokerHeartbeatRequest.Impaired directory) => (directory.DirectoryId, directory.Cause);
    }

    /// <summary>Reports all damaged replicas, which should not lead while others can.</summary>
    public void ReportDamaged((Uuid TopicId, int Partition, int MinIsrForCopy)[] replicas)
    {
        lock (_lock)
        {
            if (!replicas.SequenceEqual(_damaged) && !_wantsShutDown)
            {
                _damaged = replicas;
                ReportDirectories();
            }
        }
    }

    /// <summary>Reports the complete set of cordoned log directories, which accept no new replicas.</summary>
    public void ReportCordoned(ImmutableArray<Uuid> directories)
    {
        lock (_lock)
        {
            if (!directories.AsSpan().SequenceEqual(_cordoned.AsSpan()))
            {
                _cordoned = directories;
                ReportDirectories();
            }
        }
    }

    /// <summary>
    /// Sends an immediate heartbeat when another broker begins a controlled shutdown. That broker may stop only after all others have
    /// confirmed that they know the new leaders.
    /// </summary>
    public void OnMetadata(MetadataDelta delta)
    {
        if (
            _isHeartbeating
            && !ReferenceEquals(delta.Before.Brokers, delta.After.Brokers)
            && delta.After.Brokers.Values.Any(broker =>
                broker is { IsFenced: false, IsInControlledShutdown: true }
                && broker.Id != brokerId
                && delta.Before.Brokers.Find(broker.Id) is { IsInControlledShutdown: false }
            )
        )
        {
            lock (_lock)
            {
                SendHeartbeat((_, _) => { });
            }
        }
    }

    // Before the broker is registered, no heartbeat is sent; the first heartbeat reports the change.
    private void ReportDirectories()
    {
        if (BrokerEpoch >= 0)
        {
            SendHeartbeat((_, _) => { });
        }
    }

    private void HeartbeatUntil(Predicate<BrokerHeartbeatResponse> isDone, Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            SendHeartbeat(
                (error, result) =>
                {
                    if (result is not null && (result.ErrorCode == ErrorCode.None ? !isDone(result) : result.ErrorCode.IsRetriable()))
                    {
                        new LoopTimer(quorum.Loop, () => HeartbeatUntil(isDone, done)).Set(FastHeartbeatMs);
                    }
                    else
                    {
                        done(result?.ErrorCode ?? error, result);
                    }
                }
            );
        }
    }

    // Runs on the metadata loop.
    private void ScheduleHeartbeat()
    {
        if (!_isSingleNode && !Volatile.Read(ref _wantsShutDown))
        {
            new LoopTimer(quorum.Loop, () =>
            {
                lock (_lock)
                {
                    SendHeartbeat((_, _) => ScheduleHeartbeat());
                }
            }).Set(intervalMs);
        }
    }

    private void SendHeartbeat(Action<ErrorCode, BrokerHeartbeatResponse?> done, List<BrokerHeartbeatRequest.LogEnd>? logEnds = null)
    {
        var sentUs = _sentUs = quorum.Dependencies.Clock.MonotonicUs;
        if (Volatile.Read(ref _confirmedUs) != 0 && !IsConfirmed)
        {
            // A controller that was replaced during the same pause must not renew the session.
            Resign();
        }

        var resignations = Volatile.Read(ref _resignations);
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = brokerId,
            BrokerEpoch = BrokerEpoch,
            CurrentMetadataOffset = quorum.Publisher.Image.EndOffset - 1,
            WantFence = _wantsFence,
            WantShutDown = _wantsShutDown,
            OfflineLogDirs = [.. _offline],
            CordonedLogDirs = [.. _cordoned],
            LogEnds = logEnds ?? [],
            ImpairedLogDirs = _impaired.Directories,
            LostFollowers = [.. _impaired.LostFollowers],
            DamagedReplicas =
            [
                .. _damaged.Select(each => new BrokerHeartbeatRequest.Damaged
                {
                    TopicId = each.TopicId,
                    PartitionIndex = each.Partition,
                    MinIsrForCopy = each.MinIsrForCopy,
                }),
            ],
            IsDamageIncomplete = IsDamageIncomplete(_damaged.Length),
            MinInsyncReplicas = _impaired.MinInsyncReplicas,
            HasResigned = resignations != Volatile.Read(ref _settledResignations),
        };
        controller.Send<BrokerHeartbeatResponse>(request, BrokerHeartbeatRequest.HighestVersion, long.MaxValue, (error, result) =>
        {
            if (result is { ErrorCode: ErrorCode.None, IsFenced: false })
            {
                OnDemotion(result, resignations);
                Volatile.Write(ref _confirmedUs, sentUs);
            }

            done(error, result);
        });
    }

    private void OnDemotion(BrokerHeartbeatResponse response, long resignations)
    {
        lock (_lock)
        {
            Volatile.Write(ref _resignedEndOffset, Math.Max(_resignedEndOffset, response.MetadataEndOffset));
            Volatile.Write(ref _settledResignations, Math.Max(_settledResignations, resignations));
            _demoted = response.DemotedLogDirs;
            if (response.ShouldResign)
            {
                Resign();
                ReportDirectories();
            }
        }
    }
}
