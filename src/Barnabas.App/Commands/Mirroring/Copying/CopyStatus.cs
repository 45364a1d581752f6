using System.CommandLine;
using System.Globalization;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Connect;
using Barnabas.Connect.Mirror;
using Barnabas.Connect.Runtime;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary>Finds the mirrors in copy mode that write to a cluster, and prints their status. Stateless.</summary>
internal static class CopyStatus
{
    /// <summary>Returns the sorted names of the mirrors.</summary>
    public static async Task<IEnumerable<string>> ListAsync(Admin admin, CancellationToken cancellationToken) =>
        StateTopic.GetNames(ConnectorKind.Mirror, await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Returns the control of a mirror on the cluster that the command line selects.</summary>
    public static MirrorControl CreateControl(Admin admin, ParseResult parsed, string name) =>
        new(admin, new KafkaClients(ConnectorKind.Mirror, name, options => ConnectionOptions.Shared.GetSettings(parsed).Configure(options)));

    /// <summary>Returns null if there is no such mirror in copy mode.</summary>
    public static async Task<MirrorReport?> FindAsync(Admin admin, ParseResult parsed, string name, CancellationToken cancellationToken) =>
        (await ListAsync(admin, cancellationToken).ConfigureAwait(false)).Contains(name)
            ? await CreateControl(admin, parsed, name).DescribeAsync(cancellationToken).ConfigureAwait(false)
            : null;

    /// <summary>Returns the name of a phase in the status, in <c>/health</c> and in the metrics.</summary>
    public static string GetName(MirrorPhase phase) => phase.ToString().ToLowerInvariant();

    public static void Print(MirrorReport report, string? format)
    {
        var (status, isText) = (report.Status, format is null or "table");
        var table = isText
            ? new Table("topic", "state", "lag", "behind", "note")
            : new Table("topic", "state", "lag", "behind ms", "note", "target topic");
        foreach (var topic in status.GetTopics(WallClock.NowMs))
        {
            table.Add(isText
                ? [topic.Name, GetName(topic.Phase), topic.Lag, FormatDuration(topic.BehindMs), topic.Note]
                : [topic.Name, GetName(topic.Phase), topic.Lag, topic.BehindMs, topic.Note, topic.Target]);
        }

        AdminCommand.Print(table, format);
        foreach (var note in GetNotes(report))
        {
            Console.Error.WriteLine(Terminal.Escape(note.ReplaceLineEndings(" ")));
        }
    }

    private static IEnumerable<string> GetNotes(MirrorReport report)
    {
        var status = report.Status;
        yield return $"Copy mode{(status.Source.Length > 0 ? $" from {status.Source}" : "")}: {GetName(status.Phase)}"
            + (report.Instances > 0 ? $", {Plural.Format(report.Instances - 1, "standby")}." : ".");
        if (status.GroupsSyncedMs is { } syncedMs)
        {
            yield return $"Group offsets were translated {FormatDuration(Math.Max(0, WallClock.NowMs - syncedMs))} ago.";
        }

        if (status.GroupsError is { } groupsError)
        {
            yield return $"Some group offsets are not translated: {groupsError}";
        }

        if (status is { LastError: { } error, LastErrorMs: { } errorMs })
        {
            yield return $"Last error, {FormatDuration(Math.Max(0, WallClock.NowMs - errorMs))} ago: {error}";
        }
    }

    private static string? FormatDuration(long? ms) => ms switch
    {
        null => null,
        < 120_000 => string.Create(CultureInfo.InvariantCulture, $"{ms / 1000.0:0.0} s"),
        < 7_200_000 => $"{ms / 60_000} min",
        _ => $"{ms / 3_600_000} h",
    };
}
