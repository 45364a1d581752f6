using Barnabas.Client;
using Barnabas.Client.Administering.Copying;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Text;
using Barnabas.Protocol;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Reports mirrors in copy mode that do not follow their source. Stateless.</summary>
internal static class CopyMirrorDiagnosis
{
    private const string About = "mirrors";

    public static async Task<List<Finding>> RunAsync(Admin admin, CancellationToken cancellationToken)
    {
        var mirrors = await CopyMirrors.ReadAsync(admin, cancellationToken).ConfigureAwait(false);
        return
        [
            .. mirrors.Reports.SelectMany(Check),
            .. mirrors.Unreadable.Select(mirror => Finding.Unknown(About, $"mirror {mirror.Name} cannot be read: {mirror.Reason}")),
        ];
    }

    private static IEnumerable<Finding> Check(CopyReport mirror)
    {
        var name = mirror.Name;
        var status = mirror.Status;
        var lastError = status.LastError is { } error ? $" (last error: {error.ReplaceLineEndings(" ").TrimEnd('.')})" : "";
        if (mirror.Instances == 0)
        {
            yield return new(
                About,
                $"mirror {name} has no running instance{lastError}: start one with 'barnabas mirror run FILE', or "
                    + $"remove the mirror with {new ShellCommand("topic delete", StateTopics.MirrorPrefix + name)}"
            );
            yield break;
        }

        var topics = status.GetTopics(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()).ToList();
        foreach (var topic in topics.Where(topic => topic is { Phase: MirrorPhase.Failed }))
        {
            yield return new(About, $"mirror {name} has stopped copying {topic.Name}: {topic.Note}");
        }

        if (status.Phase == MirrorPhase.Retrying)
        {
            yield return new(About, $"mirror {name} cannot reach a cluster{lastError}: check its source {status.Source}, and its log");
        }
        else if (topics.FindAll(topic => topic.Phase == MirrorPhase.Retrying) is [var first, ..] stalled)
        {
            yield return new(
                About,
                $"mirror {name} does not know the lag of {Wording.List(stalled.Select(topic => topic.Name))} "
                    + $"({first.Note ?? "its status is outdated"}): check its source {status.Source}, and its log"
            );
        }
        else if (status.Phase == MirrorPhase.Starting)
        {
            yield return new(About, $"mirror {name} is starting, and has not measured its lag yet", IsProblem: false);
        }

        if (status.GroupsError is { } groupsError)
        {
            yield return new(About, $"mirror {name} cannot translate some group offsets: {groupsError}");
        }
    }
}
