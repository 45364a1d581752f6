namespace Barnabas.App.Commands.Migration;

/// <summary>The meaning of a finding for the migration, from the most serious to the least.</summary>
internal enum Severity
{
    /// <summary>Barnabas would not start, or clients would notice a difference.</summary>
    Blocker,

    /// <summary>A check failed to run, so there may be more blockers.</summary>
    Unchecked,

    /// <summary>A check needs the host or the file of a node, which this run does not have.</summary>
    Skipped,

    /// <summary>No action is required.</summary>
    Note,
}

/// <summary>One result of <c>barnabas migrate check</c>. Immutable.</summary>
/// <param name="Severity">The meaning for the migration.</param>
/// <param name="Node">The ID of the node, or null if the finding concerns the cluster or the ID is unknown.</param>
/// <param name="Message">The finding and its remedy.</param>
internal sealed record MigrationFinding(Severity Severity, int? Node, string Message);
