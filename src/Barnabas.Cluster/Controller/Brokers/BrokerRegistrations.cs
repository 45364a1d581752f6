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
    /// Registers a new start of a broker, fenced. What it led when it was killed has no leader until it is unfenced: records that nobody
    /// synced may be gone, and the new leader epoch tells readers so. A start that is known tells something new of itself, and stays as it is.
    /// </summary>
    public static BrokerRegistrationResponse Register(
        ControllerMachine machine, BrokerRegistrationRequest request, Decision<MetadataRecord> decision)
    {
        var image = machine.Image;
        var refusal = Check(machine, request);
        if (refusal != ErrorCode.None)
        {
            return new BrokerRegistrationResponse { ErrorCode = refusal, BrokerEpoch = -1 };
        }

        var before = image.Brokers.Find(request.BrokerId);
        var isKnown = before?.IncarnationId == request.IncarnationId;
        var broker = ToBroker(request, isKnown ? before! : null, decision.NextOffset);
        if (!isKnown)
        {
            machine.Sessions.End(broker.Id);
        }

        // It says the epoch of the start that it has closed cleanly.
        var isClean = isKnown || before?.Epoch == request.PreviousBrokerEpoch;
        var after = image with { Brokers = image.Brokers.Set(broker.Id, broker) };
        new LeaderElection(after, machine.Settings).Run(decision, isClean ? LeaderElection.Nobody : broker.Id);
        decision.Add(broker.ToRecord(image.Features.MetadataVersion));
        return new BrokerRegistrationResponse { BrokerEpoch = broker.Epoch };
    }

    /// <summary>Forgets a broker that will not come back.</summary>
    public static UnregisterBrokerResponse Unregister(
        ControllerMachine machine, UnregisterBrokerRequest request, Decision<MetadataRecord> decision)
    {
        if (machine.Image.Brokers.Find(request.BrokerId) is not { } broker)
        {
            return new UnregisterBrokerResponse
            {
                ErrorCode = ErrorCode.BrokerIdNotRegistered, ErrorMessage = $"Broker ID {request.BrokerId} is not currently registered",
            };
        }

        machine.Sessions.End(broker.Id);
        var after = machine.Image with { Brokers = machine.Image.Brokers.Remove(broker.Id) };
        new LeaderElection(after, machine.Settings).Run(decision);
        decision.Add(new MetadataRecord(UnregisterBrokerRecord.RecordType, 0, new UnregisterBrokerRecord
        {
            BrokerId = broker.Id, BrokerEpoch = broker.Epoch,
        }));
        return new UnregisterBrokerResponse();
    }

    private static ErrorCode Check(ControllerMachine machine, BrokerRegistrationRequest request)
    {
        if (request.ClusterId != machine.Settings.ClusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        if (IsTaken(machine, request))
        {
            return ErrorCode.DuplicateBrokerRegistration;
        }

        if (request.IsMigratingZkBroker)
        {
            return ErrorCode.BrokerIdNotRegistered;
        }

        // Kafka takes a negative id, and a broker that listens nowhere. No broker sends them, and clients and brokers would go by them.
        return request.BrokerId < 0 || request.Listeners.Count == 0 || !AreDirectoriesGood(machine.Image, request)
            ? ErrorCode.InvalidRegistration : CheckFeatures(machine, request);
    }

    // Another process has the id, and is alive. The one that this controller runs in surely is: who had its id before is gone.
    private static bool IsTaken(ControllerMachine machine, BrokerRegistrationRequest request) =>
        machine.Image.Brokers.Find(request.BrokerId) is { } other && other.IncarnationId != request.IncarnationId
        && !machine.IsHere(request.BrokerId, request.IncarnationId)
        && (machine.IsHere(other.Id, other.IncarnationId) || machine.Sessions.IsHeardAfter(machine.SessionsSinceUs, other.Id));

    // A broker runs with every level that the cluster runs at. This node's own was judged when it started: it may leave out what it lacks.
    private static ErrorCode CheckFeatures(ControllerMachine machine, BrokerRegistrationRequest request)
    {
        if (machine.IsHere(request.BrokerId, request.IncarnationId))
        {
            return ErrorCode.None;
        }

        var levels = machine.Image.Features.All.ToDictionary(feature => feature.Name, feature => feature.Level);
        levels[SupportedFeatures.KRaftVersion] = machine.KRaftVersion();
        foreach (var feature in request.Features)
        {
            levels.Remove(feature.Name, out var level);
            if (level < feature.MinSupportedVersion || level > feature.MaxSupportedVersion)
            {
                return ErrorCode.UnsupportedVersion;
            }
        }

        return levels.ContainsKey(MetadataVersion.FeatureName) ? ErrorCode.InvalidRegistration
            : levels.Values.Any(level => level > 0) ? ErrorCode.UnsupportedVersion : ErrorCode.None;
    }

    // Loops, not queries over ids: this runs on the way to the first answer, where every method has to be compiled.
    private static bool AreDirectoriesGood(MetadataImage image, BrokerRegistrationRequest request)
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

    private static BrokerImage ToBroker(BrokerRegistrationRequest request, BrokerImage? known, long epoch) => new()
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
