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
/// <param name="isAlone">Whether the only controller runs in this node, in which case no periodic heartbeats are sent.</param>
/// <param name="sessionMs">The time without heartbeats after which the controller fences this broker.</param>
public sealed class BrokerLifecycle(
    int brokerId, ControllerChannel controller, QuorumDriver quorum, long intervalMs = 0, bool isAlone = true, long sessionMs = 0) : IMetadataSubscriber
{
    // The heartbeat interval while the broker waits to be unfenced or to shut down.
    private const long AgainMs = 20;
    private const long ShutDownMsMax = 5_000;
    private const long RegisterAgainMs = 100;
    private readonly Lock _lock = new();
    private long _brokerEpoch = -1;
    private bool _wantsFence = true, _wantsShutDown, _isAlone = isAlone, _isBeating;

    // The send time of the last heartbeat whose response confirmed that the broker is unfenced.
    private long _heardUs;
    private ImmutableArray<Uuid> _offline = [], _cordoned = [];

    /// <summary>The epoch of this registration, or -1 before the broker is registered.</summary>
    public long BrokerEpoch => Volatile.Read(ref _brokerEpoch);

    /// <summary>
    /// False once the session may have expired, for example after a network partition or a long pause. Other brokers may then lead this
    /// broker's partitions, and its state may be stale. Any thread may read it.
    /// </summary>
    public bool HoldsSession => Volatile.Read(ref _isAlone)
        || quorum.Setup.Clock.MonotonicUs - Volatile.Read(ref _heardUs) < sessionMs * 1000;

    /// <summary>
    /// Registers the broker as fenced. While the previous incarnation's session is still active, retries for <paramref name="leftMs"/>.
    /// <paramref name="done"/> runs on the metadata loop.
    /// </summary>
    public void Register(BrokerRegistrationRequest request, long leftMs, Action<ErrorCode, BrokerRegistrationResponse?> done) =>
        controller.Ask<BrokerRegistrationResponse>(
            request, BrokerRegistrationRequest.HighestVersion, long.MaxValue, (error, response) =>
            {
                if (response?.ErrorCode == ErrorCode.DuplicateBrokerRegistration && !_isAlone && leftMs > 0)
                {
                    new LoopTimer(quorum.Loop, () => Register(request, leftMs - RegisterAgainMs, done)).Set(RegisterAgainMs);
                    return;
                }

                Volatile.Write(ref _brokerEpoch, response?.BrokerEpoch ?? -1);
                done(error, response);
            });

    /// <summary>Requests unfencing. <paramref name="done"/> runs on the metadata loop once the broker is unfenced.</summary>
    public void Unfence(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            _wantsFence = false;
        }

        BeatUntil(reply => !reply.IsFenced, (error, reply) =>
        {
            done(error, reply);
            _isBeating = true;
            BeatLater();
        });
    }

    /// <summary>Starts periodic heartbeats, because another node may now become the controller. Call it on the metadata loop.</summary>
    public void EndAlone()
    {
        if (_isAlone)
        {
            Volatile.Write(ref _heardUs, quorum.Setup.Clock.MonotonicUs);
            Volatile.Write(ref _isAlone, false);
            if (_isBeating)
            {
                BeatLater();
            }
        }
    }

    /// <summary>
    /// Requests a controlled shutdown. <paramref name="done"/> runs on the metadata loop once the broker leads no partitions.
    /// </summary>
    public void ShutDown(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            _wantsShutDown = true;
        }

        // Waiting indefinitely for a missing controller would get the process killed, which needs more recovery than a clean stop.
        var isDone = false;
        LoopTimer? patience = null;
        void End(ErrorCode error, BrokerHeartbeatResponse? reply)
        {
            patience?.Cancel();
            if (!isDone)
            {
                isDone = true;
                done(error, reply);
            }
        }

        if (!Volatile.Read(ref _isAlone))
        {
            quorum.Post(() =>
            {
                patience = new LoopTimer(quorum.Loop, () => End(ErrorCode.RequestTimedOut, null));
                patience.Set(ShutDownMsMax);
            });
        }

        BeatUntil(reply => reply.ShouldShutDown, End);
    }

    /// <summary>Reports a failed log directory.</summary>
    public void TellOffline(Uuid directory)
    {
        lock (_lock)
        {
            _offline = _offline.Add(directory);
            TellDirectories();
        }
    }

    /// <summary>Reports the complete set of cordoned log directories, which accept no new replicas.</summary>
    public void TellCordoned(ImmutableArray<Uuid> directories)
    {
        lock (_lock)
        {
            if (!directories.AsSpan().SequenceEqual(_cordoned.AsSpan()))
            {
                _cordoned = directories;
                TellDirectories();
            }
        }
    }

    /// <summary>
    /// Sends an immediate heartbeat when another broker begins a controlled shutdown. That broker may stop only after all others have
    /// confirmed that they know the new leaders.
    /// </summary>
    public void OnMetadata(MetadataDelta delta)
    {
        if (_isBeating && !ReferenceEquals(delta.Before.Brokers, delta.After.Brokers)
            && delta.After.Brokers.Values.Any(other => other is { IsFenced: false, IsInControlledShutdown: true } && other.Id != brokerId
                && delta.Before.Brokers.Find(other.Id) is { IsInControlledShutdown: false }))
        {
            lock (_lock)
            {
                Beat((_, _) => { });
            }
        }
    }

    // Before the registration, the change is reported by the heartbeat that unfences the broker.
    private void TellDirectories()
    {
        if (BrokerEpoch >= 0)
        {
            Beat((_, _) => { });
        }
    }

    private void BeatUntil(Predicate<BrokerHeartbeatResponse> isDone, Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            Beat((error, reply) =>
            {
                if (reply is { ErrorCode: ErrorCode.None } && !isDone(reply))
                {
                    new LoopTimer(quorum.Loop, () => BeatUntil(isDone, done)).Set(AgainMs);
                }
                else
                {
                    done(error, reply);
                }
            });
        }
    }

    // Runs on the metadata loop.
    private void BeatLater()
    {
        if (!_isAlone && !Volatile.Read(ref _wantsShutDown))
        {
            new LoopTimer(quorum.Loop, () =>
            {
                lock (_lock)
                {
                    Beat((_, _) => BeatLater());
                }
            }).Set(intervalMs);
        }
    }

    private void Beat(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        var sentUs = quorum.Setup.Clock.MonotonicUs;
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = brokerId,
            BrokerEpoch = BrokerEpoch,
            CurrentMetadataOffset = quorum.Publisher.Image.EndOffset - 1,
            WantFence = _wantsFence,
            WantShutDown = _wantsShutDown,
            OfflineLogDirs = [.. _offline],
            CordonedLogDirs = [.. _cordoned],
        };
        controller.Ask<BrokerHeartbeatResponse>(request, BrokerHeartbeatRequest.HighestVersion, long.MaxValue, (error, reply) =>
        {
            if (reply is { ErrorCode: ErrorCode.None, IsFenced: false })
            {
                Volatile.Write(ref _heardUs, sentUs);
            }

            done(error, reply);
        });
    }
}
