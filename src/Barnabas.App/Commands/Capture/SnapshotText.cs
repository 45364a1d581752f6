using System.Globalization;
using Barnabas.Base.Text;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary>Formats the progress of a snapshot. Stateless.</summary>
internal static class SnapshotText
{
    /// <summary>Returns text such as <c>shop.orders (table 2 of 3): 500,000 of about 2,000,000 rows (25%)</c>.</summary>
    /// <param name="snapshot">The progress.</param>
    /// <param name="rowsPerSecond">The current rate, or 0 to omit it and the remaining time.</param>
    public static string Describe(SnapshotProgress snapshot, long rowsPerSecond = 0)
    {
        if (snapshot.TablesPending == 0 || snapshot.Rows == 0)
        {
            return snapshot.TablesPending == 0 ? "done" : $"{Plural.Format(snapshot.TablesPending, "table")} pending";
        }

        // The server's estimate is rough. It is useless once the snapshot has passed it.
        var estimate = snapshot.EstimatedRows > snapshot.Rows ? snapshot.EstimatedRows : null;
        var rows = estimate is null
            ? Plural.Format(snapshot.Rows, "row")
            : $"{Format(snapshot.Rows)} of about {Format(estimate.Value)} rows ({snapshot.Rows * 100 / estimate}%)";
        var rate = rowsPerSecond > 0 ? $", {Plural.Format(rowsPerSecond, "row")}/s" : "";
        var left =
            rowsPerSecond > 0 && estimate is not null ? $", {FormatSeconds((estimate.Value - snapshot.Rows) / rowsPerSecond)} left" : "";
        return $"{snapshot.Table} (table {snapshot.TablesDone + 1} of {snapshot.TablesDone + snapshot.TablesPending}): {rows}{rate}{left}";
    }

    private static string Format(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private static string FormatSeconds(long seconds) =>
        seconds < 120 ? $"{seconds + 1} s"
        : seconds < 7200 ? $"{seconds / 60} min"
        : $"{seconds / 3600} h";
}
