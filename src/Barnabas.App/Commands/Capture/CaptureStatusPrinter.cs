using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.WebConsole;

namespace Barnabas.App.Commands.Capture;

/// <summary>Prints the output of <c>barnabas capture status</c>. Stateless.</summary>
internal static class CaptureStatusPrinter
{
    /// <summary>The age at which the status of a running capture is reported as stale.</summary>
    private const int StaleMs = 30_000;

    public static void Print(List<(string Name, CaptureReport Report)> captures, string? format)
    {
        if (format is not (null or "table"))
        {
            AdminCommand.Print(CreateDetails(captures), format);
            return;
        }

        var table = new Table("name", "state", "position", "lag", "snapshot", "stand-by");
        foreach (var (name, report) in captures)
        {
            var summary = Summarize(name, report);
            var lag = summary.LagMs is { } lagMs ? string.Create(CultureInfo.InvariantCulture, $"{lagMs / 1000.0:0.0} s") : null;
            table.Add(name, summary.State, summary.Position, lag, summary.Snapshot, $"{summary.Standbys}");
        }

        AdminCommand.Print(table, format);
        foreach (var (name, report) in captures)
        {
            foreach (var note in GetNotes(report))
            {
                Console.Out.WriteLine(Terminal.Escape($"{name}: {note}".ReplaceLineEndings(" ")));
            }
        }
    }

    /// <summary>Returns what the table and the web console show of a capture.</summary>
    public static CaptureSummary Summarize(string name, CaptureReport report) =>
        new(
            name,
            GetState(report),
            report.Status.Position,
            GetLagMs(report),
            report.Status.Position is null ? null : SnapshotText.Describe(report.Status.Snapshot),
            CountStandbys(report),
            report.Tables.Count,
            [.. GetNotes(report)]
        );

    /// <summary>Returns the name of a phase in the status, in <c>/health</c> and in the metrics.</summary>
    public static string GetName(CapturePhase phase) => phase.ToString().ToLowerInvariant();

    // A killed instance cannot store that it has stopped, and a new one has not stored a status yet. The group shows both.
    private static string GetState(CaptureReport report) =>
        GetName(
            (report.Instances, report.Status.Phase) switch
            {
                (0, CapturePhase.Failed) => CapturePhase.Failed,
                (0, _) => CapturePhase.Stopped,
                (_, CapturePhase.Stopped or CapturePhase.Failed) => CapturePhase.Starting,
                var (_, phase) => phase,
            }
        );

    private static long? GetLagMs(CaptureReport report) =>
        report is { Instances: > 0, Status.Phase: CapturePhase.Streaming or CapturePhase.Snapshot } ? report.Status.LagMs : null;

    private static int CountStandbys(CaptureReport report) => Math.Max(0, report.Instances - 1);

    private static IEnumerable<string> GetNotes(CaptureReport report)
    {
        var status = report.Status;
        if (status.RetainedBytes is { } bytes)
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"the slot retains {bytes / (1024.0 * 1024):N1} MiB of WAL")
                + (report.Instances == 0 ? $" as of {FormatTime(status.UpdatedMs)}, and more until the capture runs again" : "");
        }

        if (GetLagMs(report) is not null && DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - status.UpdatedMs > StaleMs)
        {
            yield return $"the instance {status.Instance} has not stored its status since {FormatTime(status.UpdatedMs)}; check its log";
        }

        foreach (var tolerated in status.ToleratedErrors ?? [])
        {
            yield return $"tolerated error: {tolerated}";
        }

        if (status.LastError is { } error)
        {
            yield return $"last error at {FormatTime(status.LastErrorMs)}: {error}";
        }
    }

    /// <summary>Returns the output in the JSON formats.</summary>
    public static Table CreateDetails(List<(string Name, CaptureReport Report)> captures)
    {
        var table = new Table(
            "name",
            "state",
            "position",
            "lag ms",
            "standbys",
            "instance",
            "server",
            "sequence",
            "tables",
            "snapshot tables pending",
            "snapshot table",
            "snapshot rows",
            "snapshot estimated rows",
            "retained wal bytes",
            "last error",
            "last error time",
            "updated",
            "tolerated errors"
        );
        foreach (var (name, report) in captures)
        {
            var status = report.Status;
            var snapshot = report.Status.Snapshot;
            table.Add(
                name,
                GetState(report),
                status.Position,
                GetLagMs(report),
                CountStandbys(report),
                status.Instance.Length > 0 ? status.Instance : null,
                status.Server,
                status.Sequence,
                report.Tables.Count,
                snapshot.TablesPending,
                snapshot.Table,
                snapshot.Table is null ? null : snapshot.Rows,
                snapshot.EstimatedRows,
                status.RetainedBytes,
                status.LastError,
                FormatTime(status.LastErrorMs),
                FormatTime(status.UpdatedMs),
                status.ToleratedErrors ?? []
            );
        }

        return table;
    }

    private static string? FormatTime(long? timeMs) =>
        timeMs is > 0 and var known
            ? DateTimeOffset.FromUnixTimeMilliseconds(known).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture)
            : null;
}
