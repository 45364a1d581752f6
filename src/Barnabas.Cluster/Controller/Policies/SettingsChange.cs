using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>A requested change to the settings of one resource, which may be a new topic. Owned by the controller's decision.</summary>
/// <param name="Controller">The controller, whose image lacks the earlier parts of the request.</param>
/// <param name="Request">The metadata, including the earlier parts of the request.</param>
/// <param name="Resource">The resource.</param>
/// <param name="Before">The settings before the change.</param>
/// <param name="After">The settings after the change, which a policy may amend. Each value is valid for its key.</param>
internal sealed record SettingsChange(
    ControllerStateMachine Controller,
    RequestImage Request,
    ConfigResource Resource,
    PersistentMap<string, string> Before,
    Dictionary<string, string> After
);
