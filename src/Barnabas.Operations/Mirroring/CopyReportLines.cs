using Barnabas.Base.Text;
using Barnabas.Client.Administering.Copying;

namespace Barnabas.Operations.Mirroring;

/// <summary>Presents the status of a mirror in copy mode as the lines that exact mode has. Stateless.</summary>
internal static class CopyReportLines
{
    /// <summary>Returns the lines for the topics, followed by those about the whole mirror.</summary>
    public static IEnumerable<MirrorStatusLine> GetLines(this CopyReport report, long nowMs, Func<long, string?> formatDuration)
    {
        var status = report.Status;
        foreach (var topic in status.GetTopics(nowMs))
        {
            yield return new(report.Name, topic.Name, CopyReport.GetName(topic.Phase), topic.Lag, topic.BehindMs, topic.Note);
        }

        yield return Describe(
            CopyReport.GetName(status.Phase),
            $"copy mode{(status.Source is [_, ..] ? $" from {status.Source}" : "")}, {Plural.Format(report.Instances, "instance")} running"
        );
        if (status.GroupsSyncedMs is { } syncedMs)
        {
            yield return Describe(MirrorStatusLine.Remark, $"group offsets were translated {FormatAge(syncedMs)} ago");
        }

        if (status.GroupsError is { } groupsError)
        {
            yield return Describe(MirrorStatusLine.Remark, $"some group offsets are not translated: {groupsError}");
        }

        if (status is { LastError: { } error, LastErrorMs: { } errorMs })
        {
            yield return Describe(MirrorStatusLine.Remark, $"the last error was {FormatAge(errorMs)} ago: {error}");
        }

        MirrorStatusLine Describe(string state, string note) => new(report.Name, null, state, null, null, note.ReplaceLineEndings(" "));

        string? FormatAge(long timeMs) => formatDuration(Math.Max(0, nowMs - timeMs));
    }
}
