namespace Barnabas.Client.Administering.Copying;

/// <summary>What the target knows about a mirror in copy mode, in the terms of exact mode. Immutable.</summary>
/// <param name="Name">The name of the mirror.</param>
/// <param name="Stored">The status that the active instance stored last.</param>
/// <param name="Instances">The number of running instances.</param>
internal record CopyReport(string Name, CopyStatus Stored, int Instances)
{
    /// <summary>
    /// The stored status, with the phase corrected by the number of instances. A killed instance cannot store that it has stopped, and a
    /// new one has not stored a status yet.
    /// </summary>
    public CopyStatus Status =>
        Stored with
        {
            Phase = (Instances, Stored.Phase) switch
            {
                (0, MirrorPhase.Failed) => MirrorPhase.Failed,
                (0, _) => MirrorPhase.Stopped,
                (_, MirrorPhase.Stopped or MirrorPhase.Failed) => MirrorPhase.Starting,
                _ => Stored.Phase,
            },
        };

    /// <summary>Returns the name of a phase in the status, in <c>/health</c> and in the metrics.</summary>
    public static string GetName(MirrorPhase phase) => phase.ToString().ToLowerInvariant();

    /// <summary>Returns the state of the whole mirror, which is no better than that of its topics.</summary>
    public string GetState(long nowMs)
    {
        var phases = Status.GetTopics(nowMs).Select(topic => topic.Phase).ToHashSet();
        if (phases.Contains(MirrorPhase.Failed))
        {
            return GetName(MirrorPhase.Failed);
        }

        return GetName(phases.Contains(MirrorPhase.Retrying) ? MirrorPhase.Retrying : Status.Phase);
    }
}
