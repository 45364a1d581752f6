using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// Decides BrokerHeartbeat and fences brokers whose session has expired. Stateless. Every heartbeat carries the broker's complete desired
/// state, so a heartbeat that is sent only to report a directory does not change whether the broker is fenced.
/// </summary>
public static class BrokerHeartbeats
{
    /// <summary>
    /// Fences or unfences the broker, advances its controlled shutdown, and records its offline and cordoned directories. A broker is
    /// unfenced only after it has replayed its registration.
    /// </summary>
    public static BrokerHeartbeatResponse Decide(
        ControllerStateMachine stateMachine,
        BrokerHeartbeatRequest request,
        Decision<MetadataRecord> decision
    )
    {
        // After a pause, a heartbeat can precede the timeout at which this controller steps down.
        if (stateMachine.HasLostQuorum)
        {
            return new BrokerHeartbeatResponse { ErrorCode = ErrorCode.NotController };
        }

        var image = stateMachine.Image;
        if (image.Brokers.Find(request.BrokerId) is not { } broker || broker.Epoch != request.BrokerEpoch)
        {
            return new BrokerHeartbeatResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        }

        stateMachine.OnHeartbeat(broker, request.CurrentMetadataOffset);
        var isCaughtUp = request.CurrentMetadataOffset >= broker.Epoch;
        var after = GetNextState(stateMachine, broker, request, isCaughtUp) with
        {
            Directories = image.Features.MetadataVersion.HasDirectories
                ? broker.Directories.RemoveAll(request.OfflineLogDirs.Contains)
                : broker.Directories,
        };
        AddState(broker, after, decision);
        var changed = image with { Brokers = image.Brokers.Set(after.Id, after) };
        if (image.IsActive(broker.Id) != after.IsActive || after.Directories.Length < broker.Directories.Length)
        {
            new LeaderElection(changed, stateMachine.Settings).Run(decision);
        }

        stateMachine.LogComparisons.Add(image, broker, request.LogEnds);
        stateMachine.LogComparisons.Elect(stateMachine, changed, request.LogEnds, decision);

        if (after.IsInControlledShutdown && !broker.IsInControlledShutdown)
        {
            stateMachine.Sessions.SetShutdownOffset(broker.Id, decision.NextOffset + decision.Count - 1);
        }

        AddDirectories(image, broker, after.Directories, request.CordonedLogDirs, decision);
        var demoted = stateMachine.Demotions.Add(changed, request, stateMachine.NowUs);

        // The image lacks any partition changes of this decision, so the next heartbeat demotes instead.
        var shouldResign =
            decision.Count == 0
            && !stateMachine.Demotions.TryApply(image, new(image, stateMachine.Settings), broker.Id, request.HasResigned, decision);

        var shouldShutDown = after.IsFenced && (request.WantShutDown || after.IsInControlledShutdown);
        if (shouldShutDown)
        {
            // End the session now, so that a restarted broker can register immediately. Kafka waits for the session to expire.
            stateMachine.Sessions.End(broker.Id);
        }

        // A replaced controller can respond for some seconds, but cannot commit.
        if (request.HasResigned && !after.IsFenced && decision.Count == 0)
        {
            decision.Add(new MetadataRecord(NoOpRecord.RecordType, 0, new NoOpRecord()));
        }

        // The log can end with control records, which no image includes.
        var endOffset = decision.Count > 0 ? decision.NextOffset + decision.Count : image.EndOffset;
        return new BrokerHeartbeatResponse
        {
            IsCaughtUp = isCaughtUp,
            IsFenced = after.IsFenced,
            ShouldShutDown = shouldShutDown,
            DemotedLogDirs = demoted,
            ShouldResign = shouldResign,
            MetadataEndOffset = request.HasResigned ? endOffset : 0,
        };
    }

    /// <summary>
    /// Fences all brokers whose session has expired. A single decision fences them together, so that none is elected to replace another.
    /// </summary>
    public static object FenceExpired(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        foreach (var id in stateMachine.Sessions.GetExpired(stateMachine.SessionCutoffUs))
        {
            MarkDown(stateMachine, id, diedUs: null);
        }

        return FenceDown(stateMachine, decision);
    }

    /// <summary>Fences a broker whose process has died, unless it has since registered with a new epoch.</summary>
    public static object FenceDead(ControllerStateMachine stateMachine, int brokerId, long epoch, Decision<MetadataRecord> decision)
    {
        if (stateMachine.Image.Brokers.Find(brokerId)?.Epoch != epoch)
        {
            return decision;
        }

        MarkDown(stateMachine, brokerId, stateMachine.NowUs);
        return FenceDown(stateMachine, decision);
    }

    /// <summary>Fences the <see cref="BrokerSessions.Down"/> brokers, unless their successors may be down too.</summary>
    public static object FenceDown(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        if (JointFencing.MustWait(stateMachine))
        {
            return decision;
        }

        var after = stateMachine.Image;
        var changed = new List<BrokerImage>();
        foreach (var id in stateMachine.Sessions.Down.ToList())
        {
            if (after.Brokers.Find(id) is { IsFenced: false } broker)
            {
                var fenced = broker with { IsFenced = true };
                AddState(broker, fenced, decision);
                after = after with { Brokers = after.Brokers.Set(id, fenced) };
                changed.Add(broker);
                stateMachine.Sessions.OnFenced(id);
            }
            else
            {
                stateMachine.Sessions.End(id);
            }
        }

        if (changed.Count > 0)
        {
            new LeaderElection(after, stateMachine.Settings).Run(decision);
            changed.ForEach(broker => stateMachine.Sessions.SetFencingOffset(broker, decision.NextOffset + decision.Count - 1));
        }

        return decision;
    }

    private static void MarkDown(ControllerStateMachine stateMachine, int brokerId, long? diedUs)
    {
        if (stateMachine.Image.Brokers.Find(brokerId) is { IsFenced: false })
        {
            stateMachine.Sessions.MarkDown(brokerId, diedUs);
        }
        else
        {
            stateMachine.Sessions.End(brokerId);
        }
    }

    private static BrokerImage GetNextState(
        ControllerStateMachine stateMachine,
        BrokerImage broker,
        BrokerHeartbeatRequest request,
        bool isCaughtUp
    )
    {
        if (broker.IsFenced)
        {
            // An unfenced broker trusts its coordinators, so it must first learn which of them it has lost.
            var isCurrent = isCaughtUp && request.CurrentMetadataOffset >= stateMachine.Sessions.GetFencingOffset(broker);
            return broker with { IsFenced = request.WantFence || request.WantShutDown || !isCurrent };
        }

        if (broker.IsInControlledShutdown)
        {
            // Controlled shutdown cannot be cancelled. It ends when all active brokers have seen the leadership changes.
            return broker with
            {
                IsFenced = stateMachine.IsReplayedByAllBrokers(
                    stateMachine.Sessions.GetShutdownOffset(broker.Id, stateMachine.Image.EndOffset - 1)
                ),
            };
        }

        // A broker that leads nothing is fenced immediately. The flag lets the other brokers distinguish that from a failure.
        var image = stateMachine.Image;
        return request.WantShutDown && !request.WantFence && image.Brokers.Values.Any(other => other.IsActive && other.Id != broker.Id)
            ? broker with
            {
                IsInControlledShutdown = true,
                IsFenced = !image.Topics.All.Any(topic => topic.Partitions.Any(partition => partition.Leader == broker.Id)),
            }
            : broker with
            {
                IsFenced = request.WantFence || request.WantShutDown,
            };
    }

    private static void AddState(BrokerImage before, BrokerImage after, Decision<MetadataRecord> decision)
    {
        var startsShutdown = after.IsInControlledShutdown && !before.IsInControlledShutdown;
        if (startsShutdown || after.IsFenced != before.IsFenced)
        {
            decision.Add(
                new MetadataRecord(
                    BrokerRegistrationChangeRecord.RecordType,
                    (short)(startsShutdown ? 1 : 0),
                    new BrokerRegistrationChangeRecord
                    {
                        BrokerId = after.Id,
                        BrokerEpoch = after.Epoch,
                        Fenced = (sbyte)(
                            after.IsFenced == before.IsFenced ? 0
                            : after.IsFenced ? 1
                            : -1
                        ),
                        InControlledShutdown = (sbyte)(startsShutdown ? 1 : 0),
                    }
                )
            );
        }
    }

    private static void AddDirectories(
        MetadataImage image,
        BrokerImage broker,
        ImmutableArray<Uuid> online,
        List<Uuid>? cordoned,
        Decision<MetadataRecord> decision
    )
    {
        var change = new BrokerRegistrationChangeRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch };
        short version = -1;
        if (online.Length < broker.Directories.Length)
        {
            change.LogDirs = [.. online];
            version = 2;
        }

        if (
            image.Features.MetadataVersion.RegisterBrokerRecordVersion >= 4
            && cordoned is not null
            && !broker.CordonedDirectories.AsSpan().SequenceEqual(cordoned.ToArray())
        )
        {
            change.CordonedLogDirs = cordoned;
            version = 3;
        }

        if (version >= 0)
        {
            decision.Add(new MetadataRecord(BrokerRegistrationChangeRecord.RecordType, version, change));
        }
    }
}
