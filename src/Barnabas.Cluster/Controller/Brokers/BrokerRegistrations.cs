using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>Decides BrokerRegistration and UnregisterBroker. Stateless.</summary>
public static class BrokerRegistrations
{
    /// <summary>
    /// Registers a new broker incarnation as fenced. Partitions that it led before an unclean shutdown get a new leader epoch, because
    /// unflushed records may be lost. A repeated registration of the same incarnation keeps its epoch and state.
    /// </summary>
    public static BrokerRegistrationResponse Register(
        ControllerStateMachine stateMachine,
        BrokerRegistrationRequest request,
        Decision<MetadataRecord> decision
    )
    {
        var image = stateMachine.Image;
        var error = Check(stateMachine, request);
        if (error != ErrorCode.None)
        {
            return new BrokerRegistrationResponse { ErrorCode = error, BrokerEpoch = -1 };
        }

        var before = image.Brokers.Find(request.BrokerId);
        var isKnown = before?.IncarnationId == request.IncarnationId;
        if (!isKnown && before is { IsFenced: false })
        {
            // The previous incarnation has lost its session, or has stopped before this controller's process started.
            stateMachine.Sessions.MarkDown(before.Id);
            if (stateMachine.Sessions.Down.Count > 1 || JointFencing.MustWait(stateMachine))
            {
                // The registration would fence that incarnation alone. Brokers retry after this error.
                BrokerHeartbeats.FenceDown(stateMachine, decision);
                return new BrokerRegistrationResponse { ErrorCode = ErrorCode.DuplicateBrokerRegistration, BrokerEpoch = -1 };
            }
        }

        var broker = ToBroker(request, isKnown ? before! : null, decision.NextOffset);
        if (!isKnown)
        {
            stateMachine.Sessions.End(broker.Id);
        }

        // A broker reports its previous epoch only after a clean shutdown.
        var isClean = isKnown || before?.Epoch == request.PreviousBrokerEpoch;
        var after = image with { Brokers = image.Brokers.Set(broker.Id, broker) };
        var lostOnlyOffline = before is not null && request.PreviousBrokerEpoch == PreviousEpochs.WithoutOfflineReplicas(before.Epoch);
        new LeaderElection(after, stateMachine.Settings).Run(decision, partition =>
            isClean || (lostOnlyOffline && broker.IsDirectoryOnline(partition.GetDirectory(broker.Id)))
                ? LeaderElection.NoBroker
                : broker.Id
        );
        decision.Add(broker.ToRecord(image.Features.MetadataVersion));
        return new BrokerRegistrationResponse { BrokerEpoch = broker.Epoch };
    }

    /// <summary>Removes the registration of a decommissioned broker.</summary>
    public static UnregisterBrokerResponse Unregister(
        ControllerStateMachine stateMachine,
        UnregisterBrokerRequest request,
        Decision<MetadataRecord> decision
    )
    {
        if (stateMachine.Image.Brokers.Find(request.BrokerId) is not { } broker)
        {
            return new UnregisterBrokerResponse
            {
                ErrorCode = ErrorCode.BrokerIdNotRegistered,
                ErrorMessage = $"There is no broker {request.BrokerId}. Check the ID.",
            };
        }

        stateMachine.Sessions.End(broker.Id);
        var after = stateMachine.Image with { Brokers = stateMachine.Image.Brokers.Remove(broker.Id) };
        new LeaderElection(after, stateMachine.Settings).Run(decision);
        decision.Add(
            new MetadataRecord(
                UnregisterBrokerRecord.RecordType,
                0,
                new UnregisterBrokerRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch }
            )
        );
        return new UnregisterBrokerResponse();
    }

    private static ErrorCode Check(ControllerStateMachine stateMachine, BrokerRegistrationRequest request)
    {
        if (request.ClusterId != stateMachine.Settings.ClusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        if (IsIdInUse(stateMachine, request))
        {
            return ErrorCode.DuplicateBrokerRegistration;
        }

        if (request.IsMigratingZkBroker)
        {
            return ErrorCode.BrokerIdNotRegistered;
        }

        // Kafka accepts a negative ID and an empty listener list. No real broker sends them, and they would mislead clients and brokers.
        return request.BrokerId < 0 || request.Listeners.Count == 0 || !AreDirectoriesValid(stateMachine.Image, request)
            ? ErrorCode.InvalidRegistration
            : CheckFeatures(stateMachine, request);
    }

    // Whether another live process has this broker ID. The broker in the controller's process is always alive and replaces any predecessor.
    private static bool IsIdInUse(ControllerStateMachine stateMachine, BrokerRegistrationRequest request) =>
        stateMachine.Image.Brokers.Find(request.BrokerId) is { } other
        && other.IncarnationId != request.IncarnationId
        && !stateMachine.IsLocalBroker(request.BrokerId, request.IncarnationId)
        && (
            stateMachine.IsLocalBroker(other.Id, other.IncarnationId)
            || stateMachine.Sessions.HasHeartbeatAfter(stateMachine.SessionCutoffUs, other.Id)
        );

    // A broker must support every finalized feature level. The local broker was validated at startup and may omit unsupported features.
    private static ErrorCode CheckFeatures(ControllerStateMachine stateMachine, BrokerRegistrationRequest request)
    {
        if (stateMachine.IsLocalBroker(request.BrokerId, request.IncarnationId))
        {
            return ErrorCode.None;
        }

        var levels = stateMachine.Image.Features.All.ToDictionary(feature => feature.Name, feature => feature.Level);
        levels[SupportedFeatures.KRaftVersion] = stateMachine.KRaftVersion();
        foreach (var feature in request.Features)
        {
            levels.Remove(feature.Name, out var level);
            if (level < feature.MinSupportedVersion || level > feature.MaxSupportedVersion)
            {
                return ErrorCode.UnsupportedVersion;
            }
        }

        return levels.ContainsKey(MetadataVersion.FeatureName) ? ErrorCode.InvalidRegistration
            : levels.Values.Any(level => level > 0) ? ErrorCode.UnsupportedVersion
            : ErrorCode.None;
    }

    // Uses loops instead of LINQ, because this method runs during startup, where each generic method costs JIT time.
    private static bool AreDirectoriesValid(MetadataImage image, BrokerRegistrationRequest request)
    {
        var directories = request.LogDirs;
        for (var i = 0; i < directories.Count; i++)
        {
            if (directories[i].IsReserved || directories.IndexOf(directories[i]) != i)
            {
                return false;
            }

            foreach (var other in image.Brokers.Values)
            {
                if (other.Id != request.BrokerId && other.Directories.Contains(directories[i]))
                {
                    return false;
                }
            }
        }

        return directories.Count > 0 || !image.Features.MetadataVersion.HasDirectories;
    }

    private static BrokerImage ToBroker(BrokerRegistrationRequest request, BrokerImage? known, long epoch) =>
        new()
        {
            Id = request.BrokerId,
            Epoch = known?.Epoch ?? epoch,
            IncarnationId = request.IncarnationId,
            Endpoints = [.. request.Listeners.ConvertAll(l => new NodeEndpoint(l.Name, l.Host, l.Port, l.SecurityProtocol))],
            Features = [.. request.Features.ConvertAll(f => new FeatureRange(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion))],
            Rack = request.Rack,
            IsFenced = known?.IsFenced ?? true,
            IsInControlledShutdown = known?.IsInControlledShutdown ?? false,
            Directories = [.. request.LogDirs],
            CordonedDirectories = known?.CordonedDirectories ?? [],
        };
}
