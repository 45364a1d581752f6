using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The state, the position and the lag of each database capture. Stateless.</summary>
internal static class CapturesPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var captures = await visit.ReadAsync(new("the captures", "Read on the topics _capture.*, and Describe on their groups"), token =>
            visit.Options.Commands.ListCapturesAsync(visit.Admin, visit.Visitor.Configure, token)
        );
        var grid = captures is null
            ? null
            : new Listing<CaptureSummary>(
                visit,
                "captures",
                captures,
                each => each.Name,
                new(
                    "Capture",
                    each => new Cell(each.Name) { Detail = each.Notes.Count > 0 ? string.Join("; ", each.Notes) : null },
                    each => each.Name
                ),
                new(
                    "State",
                    each =>
                        Cell.Badge(
                            each.State,
                            each.State switch
                            {
                                "streaming" => Tone.Good,
                                "snapshot" or "starting" => Tone.Accent,
                                "retrying" => Tone.Warning,
                                "failed" => Tone.Danger,
                                _ => Tone.Neutral,
                            }
                        ),
                    each => each.State
                ),
                new("Position", each => Cell.Code(each.Position)),
                new("Snapshot", each => each.Snapshot ?? Cell.None),
                new(Column.Number("Tables"), each => Figures.Count(each.Tables)),
                new(Column.Number("Standbys"), each => Figures.Count(each.Standbys)),
                new(Column.Number("Lag"), each => Figures.Duration(each.LagMs / 1000.0), each => each.LagMs)
            ).ToGrid(
                new EmptyState(
                    "captures",
                    "There is no capture. A capture streams the row changes of MySQL, MariaDB or PostgreSQL into topics:"
                )
                {
                    Command = "barnabas capture run capture.properties",
                }
            );
        return new Page("Captures", [grid]) { RefreshSeconds = 10 };
    }
}
