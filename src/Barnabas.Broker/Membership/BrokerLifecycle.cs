using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>
/// This broker's registration with the controller, and what its next heartbeat carries. Every beat says all that is known, whatever it is
/// sent for: one about a directory leaves a broker fenced that may not lead yet, or that shuts down. Any thread may tell; beats go out in the
/// order in which they were made.
/// </summary>
/// <param name="brokerId">This broker.</param>
/// <param name="controller">Where beats go.</param>
/// <param name="quorum">How far this broker knows the metadata; timers run on its loop.</param>
/// <param name="intervalMs">Between two beats that say nothing new.</param>
/// <param name="isAlone">True while there are none of these, as the only controller lives and dies with this broker.</param>
/// <param name="sessionMs">How long the controller waits for a beat before others lead what this broker led.</param>
public sealed class BrokerLifecycle(
    int brokerId, ControllerChannel controller, QuorumDriver quorum, long intervalMs = 0, bool isAlone = true, long sessionMs = 0) : IMetadataSubscriber
{
    // While the controller waits for this broker or for others.
    private const long AgainMs = 20;
    private const long ShutDownMsMax = 5_000;
    private const long RegisterAgainMs = 100;
    private readonly Lock _lock = new();
    private long _brokerEpoch = -1;
    private bool _wantsFence = true, _wantsShutDown, _isAlone = isAlone, _isBeating;

    // When the last beat was sent that was answered.
    private long _heardUs;
    private ImmutableArray<Uuid> _offline = [], _cordoned = [];

    /// <summary>The epoch of this start of the broker, or -1 before it is registered.</summary>
    public long BrokerEpoch => Volatile.Read(ref _brokerEpoch);

    /// <summary>
    /// False once others may lead what this broker led, without its having heard of it: it is cut off, or was held up for long. What it remembers
    /// may be out of date then. Any thread.
    /// </summary>
    public bool HoldsSession => Volatile.Read(ref _isAlone)
        || quorum.Setup.Clock.MonotonicUs - Volatile.Read(ref _heardUs) < sessionMs * 1000;

    /// <summary>
    /// Registers this start of the broker, fenced. Where the controller still waits for the one before, that is tried again for
    /// <paramref name="leftMs"/>. <paramref name="done"/> runs on the metadata loop.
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

    /// <summary>From now on this broker may lead. <paramref name="done"/> runs on the metadata loop once it does.</summary>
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

    /// <summary>From now on another node may have the controller. On the metadata loop.</summary>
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

    /// <summary>This broker is about to stop, and leads nothing any more when <paramref name="done"/> runs on the metadata loop.</summary>
    public void ShutDown(Action<ErrorCode, BrokerHeartbeatResponse?> done)
    {
        lock (_lock)
        {
            _wantsShutDown = true;
        }

        // Who waits for a controller that has gone would be killed, with more to recover than one that stops.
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

    /// <summary>A log directory has failed.</summary>
    public void TellOffline(Uuid directory)
    {
        lock (_lock)
        {
            _offline = _offline.Add(directory);
            TellDirectories();
        }
    }

    /// <summary>These log directories, and no others, take no new replicas.</summary>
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
    /// Another broker leaves, and goes when all others have said that they know who leads in its place: this one says so at once, not with its next
    /// regular beat.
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

    // Before the registration there is nobody to tell it of: the beat that unfences says it.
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

    // On the metadata loop.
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
