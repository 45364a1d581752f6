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
        ControllerStateMachine stateMachine,
        ControllerRegistrationRequest request,
        Decision<MetadataRecord> decision
    )
    {
        if (stateMachine.Image.Features.MetadataVersion.HasControllerRegistration)
        {
            decision.Add(ControllerImage.From(request).ToRecord());
        }

        return new ControllerRegistrationResponse();
    }

    /// <summary>Removes the registration of a decommissioned controller.</summary>
    public static UnregisterControllerResponse Unregister(
        ControllerStateMachine stateMachine,
        UnregisterControllerRequest request,
        Decision<MetadataRecord> decision
    )
    {
        if (request.ControllerId == stateMachine.Settings.NodeId)
        {
            return CreateErrorResponse(ErrorCode.InvalidRequest, "That node is the active controller. Stop it, then unregister it.");
        }

        if (!stateMachine.Image.Features.MetadataVersion.HasControllerUnregistration)
        {
            return CreateErrorResponse(
                ErrorCode.UnsupportedVersion,
                "Unregistering a controller needs a newer metadata.version. Upgrade that feature first."
            );
        }

        if (stateMachine.Image.Controllers.Find(request.ControllerId) is null)
        {
            return CreateErrorResponse(
                ErrorCode.ControllerIdNotRegistered,
                $"The cluster has no controller {request.ControllerId}. Check the ID."
            );
        }

        decision.Add(
            new MetadataRecord(
                UnregisterControllerRecord.RecordType,
                0,
                new UnregisterControllerRecord { ControllerId = request.ControllerId }
            )
        );
        return new UnregisterControllerResponse();
    }

    private static UnregisterControllerResponse CreateErrorResponse(ErrorCode error, string message) =>
        new() { ErrorCode = error, ErrorMessage = message };
}
