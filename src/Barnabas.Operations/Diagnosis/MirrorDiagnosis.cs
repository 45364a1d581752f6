using Barnabas.Client;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Reports mirrors and mirror topics that do not follow their source. Stateless.</summary>
internal static class MirrorDiagnosis
{
    private const string About = "mirrors";

    /// <summary>Returns the findings.</summary>
    /// <exception cref="BarnabasException">The principal may not read the mirrors.</exception>
    public static async Task<List<Finding>> RunAsync(Admin admin, CancellationToken cancellationToken)
    {
        var mirrors = new MirrorAdmin(admin);
        var definitions = await mirrors.ListAsync(cancellationToken).ConfigureAwait(false);
        return [.. (await mirrors.DescribeAsync(definitions, null, cancellationToken).ConfigureAwait(false)).SelectMany(Check)];
    }

    private static IEnumerable<Finding> Check(MirrorStatus mirror)
    {
        var name = mirror.Name;
        var active = mirror.Topics.Where(topic => topic.State != MirrorState.Promoted).ToList();
        if (mirror.Topics.Except(active).Where(topic => mirror.FindNote(topic.Name) is not null).ToList() is [var first, ..] separated)
        {
            // Topics that still follow the source prove nothing, because the mirror adds each topic that is created after the promotion.
            var excludeKey = MirrorKeys.GetBrokerKey(name, MirrorKeys.Exclude);
            yield return new(
                About,
                $"mirror {name} has not followed {Wording.List(separated.Select(topic => topic.Name))} since the "
                    + $"promotion at {first.PromotionTime}, and the source accepts records too: to make this cluster the standby again, "
                    + $"run 'barnabas mirror failback {name}' after a switch back, or 'barnabas mirror demote {name}' if the clients have "
                    + "stayed in the source; otherwise fail back in the source, "
                    + $"or end the migration with 'barnabas mirror delete {name} --detach'"
                    + (active.Count == 0 ? "" : $". A migration in steps lists its finished topics in {excludeKey}")
            );
        }

        if (mirror.Topics.Count > 0 && active.Count == 0)
        {
            // After a failover, the source is expected to be down.
            yield break;
        }

        foreach (var topic in active.Where(topic => topic.State == MirrorState.Failed))
        {
            yield return new(
                About,
                $"mirror topic {topic.Name} has failed, because {topic.Problem}: keep its records with "
                    + $"'barnabas mirror promote {name} --topics {topic.Name} --force', "
                    + $"or copy it again with 'barnabas mirror resync {name} {topic.Name}'"
            );
        }

        if (active.FindAll(topic => topic.State is MirrorState.Paused or MirrorState.Truncating) is [_, ..] returning)
        {
            yield return new(
                About,
                $"the failback of {Wording.List(returning.Select(topic => topic.Name))} is not complete: "
                    + $"if 'barnabas mirror failback {name}' or 'barnabas mirror demote {name}' was interrupted, run it again"
            );
        }
        else if (mirror.Definition.IsPaused)
        {
            yield return new(About, $"mirror {name} is paused: resume it with 'barnabas mirror resume {name}'", IsProblem: false);
        }

        foreach (var node in mirror.Missing.Where(node => node.Reason == UnknownReason.NotSupported))
        {
            yield return new(
                About,
                $"broker {node.NodeId} runs Apache Kafka or an earlier version, so it would accept writes to the "
                    + $"topics of mirror {name} as their leader: upgrade or decommission it"
            );
        }

        var stalled = active.Find(topic => mirror.GetState(topic) == MirrorStatusLine.Retrying);
        if ((mirror.Error ?? stalled?.Problem) is { } error)
        {
            yield return new(About, $"mirror {name} does not advance, because {error}: 'barnabas mirror status {name}' shows its topics");
        }

        foreach (var topic in active.Where(topic => mirror.FindNote(topic.Name) is not null))
        {
            yield return new(About, $"mirror topic {topic.Name} does not match its source: {mirror.FindNote(topic.Name)}");
        }

        foreach (var line in mirror.GetLines().Where(line => line.State == MirrorStatusLine.Skipped))
        {
            // The other notes describe topics that are left out deliberately.
            var isRejected = line.Note!.StartsWith("cannot", StringComparison.Ordinal);
            yield return new(About, $"mirror {name} skips topic {line.Topic}: {line.Note}", IsProblem: isRejected);
        }
    }
}
