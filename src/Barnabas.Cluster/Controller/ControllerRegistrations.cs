using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
namespace Barnabas.Cluster.Controller;

/// <summary>Decides ControllerRegistration and UnregisterController. Stateless.</summary>
public static class ControllerRegistrations
{
    /// <summary>Registers a controller incarnation, if the metadata version supports controller registrations.</summary>
    public static ControllerRegistrationResponse Register(
        ControllerMachine machine, ControllerRegistrationRequest request, Decision<MetadataRecord> decision)
    {
        if (machine.Image.Features.MetadataVersion.HasControllerRegistration)
        {
            decision.Add(ControllerImage.Of(request).ToRecord());
        }

        return new ControllerRegistrationResponse();
    }

    /// <summary>Removes the registration of a decommissioned controller.</summary>
    public static UnregisterControllerResponse Unregister(
        ControllerMachine machine, UnregisterControllerRequest request, Decision<MetadataRecord> decision)
    {
        if (request.ControllerId == machine.Settings.NodeId)
        {
            return Refused(ErrorCode.InvalidRequest, "Controller cannot unregister itself while it is active.");
        }

        if (!machine.Image.Features.MetadataVersion.ForgetsControllers)
        {
            return Refused(ErrorCode.UnsupportedVersion, "The current MetadataVersion is too old to support controller unregistration.");
        }

        if (machine.Image.Controllers.Find(request.ControllerId) is null)
        {
            return Refused(ErrorCode.ControllerIdNotRegistered, $"Controller ID {request.ControllerId} is not currently registered.");
        }

        decision.Add(new MetadataRecord(
            UnregisterControllerRecord.RecordType, 0, new UnregisterControllerRecord { ControllerId = request.ControllerId }));
        return new UnregisterControllerResponse();
    }

    private static UnregisterControllerResponse Refused(ErrorCode error, string message) =>
        new() { ErrorCode = error, ErrorMessage = message };
}
