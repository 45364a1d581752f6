using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Connect;
using Barnabas.Connect.Mirror;
using Barnabas.Connect.Runtime;
using MirrorStatusLine = Barnabas.Client.Administering.Mirroring.MirrorStatusLine;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary>Finds the mirrors in copy mode that write to a cluster, and describes them in the terms of exact mode. Stateless.</summary>
internal static class CopyStatus
{
    /// <summary>Returns the sorted names of the mirrors.</summary>
    public static async Task<IEnumerable<string>> ListAsync(Admin admin, CancellationToken cancellationToken) =>
        StateTopic.GetNames(ConnectorKind.Mirror, await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Returns the control of a mirror on the cluster that the command line selects.</summary>
    public static MirrorControl CreateControl(Admin admin, ParseResult parsed, string name) => new(
        admin, new KafkaClients(ConnectorKind.Mirror, name, options => ConnectionOptions.Shared.GetSettings(parsed).Configure(options)));

    /// <summary>Returns the mirror with a name if it exists, or all mirrors if the name is null.</summary>
    public static async Task<List<MirrorReport>> DescribeAsync(
        Admin admin, ParseResult parsed, string? name, CancellationToken cancellationToken)
    {
        List<MirrorReport> reports = [];
        foreach (var found in (await ListAsync(admin, cancellationToken).ConfigureAwait(false)).Where(each => name is null || each == name))
        {
            try
            {
                if (await CreateControl(admin, parsed, found).DescribeAsync(cancellationToken).ConfigureAwait(false) is { } report)
                {
                    reports.Add(report);
                }
            }
            catch (Exception failure) when (name is null && failure is ConnectException
                or BarnabasException { Error: ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed })
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync(Terminal.Escape($"mirror {found} is omitted: {failure.Message}"))
                    .ConfigureAwait(false);
            }
        }

        return reports;
    }

    /// <summary>Returns the name of a phase in the status, in <c>/health</c> and in the metrics.</summary>
    public static string GetName(MirrorPhase phase) => phase.ToString().ToLowerInvariant();

    /// <summary>Returns the state of the whole mirror, which is <c>failed</c> if one of its topics has failed.</summary>
    public static string GetState(MirrorReport report) =>
        GetName(report.Status.Topics.Any(topic => topic.Phase == MirrorPhase.Failed) ? MirrorPhase.Failed : report.Status.Phase);

    /// <summary>Returns the lines for the topics, followed by those about the whole mirror.</summary>
    public static IEnumerable<MirrorStatusLine> GetLines(MirrorReport report)
    {
        var (status, nowMs) = (report.Status, WallClock.NowMs);
        foreach (var topic in status.GetTopics(nowMs))
        {
            yield return new(report.Name, topic.Name, GetName(topic.Phase), topic.Lag, topic.BehindMs, topic.Note);
        }

        yield return Describe(
            GetName(status.Phase),
            $"copy mode{(status.Source is [_, ..] ? $" from {status.Source}" : "")}, "
            + $"{Plural.Format(report.Instances, "instance")} running");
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

        string? FormatAge(long timeMs) => MirrorStatusCommands.FormatDuration(Math.Max(0, nowMs - timeMs));
    }
}
