using Barnabas.Operations.Text;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Records;

/// <summary>The records tab of a topic: the search form, and a table that <see cref="RecordStreams"/> fills. Stateless.</summary>
internal static class BrowserPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var topic = await visit.RequireTopicAsync();
        var isLive = visit.Has("live");
        var form = new Form(
            "records",
            "Search",
            [
                Field.Hidden("topic", topic.Name),
                new("filter", "Filter") { Value = visit.Get("filter"), Placeholder = "Text, or e.g. key == \"42\" && value.amount > 10" },
                Field.Choice("from", "Start", RecordQuery.Starts) with
                {
                    Value = visit.Get("from"),
                },
                new("at", "At")
                {
                    Value = visit.Get("at"),
                    IsShort = true,
                    Placeholder = "e.g. 120 or -1h",
                },
                new("until", "Stop at time")
                {
                    Value = visit.Get("until"),
                    IsShort = true,
                    Placeholder = "e.g. -1h",
                },
                new("partition", "Partition")
                {
                    Value = visit.Get("partition"),
                    IsShort = true,
                    Placeholder = "all",
                },
                Field.Choice(
                    "count",
                    "Page size",
                    new[] { 20, RecordQuery.DefaultCount, 200, RecordQuery.MaxCount }.Select(count => ($"{count}", $"{count}"))
                ) with
                {
                    Value = visit.Get("count") ?? $"{RecordQuery.DefaultCount}",
                },
                new("uncommitted", "Include uncommitted and aborted records", FieldKind.Checkbox) { Value = visit.Get("uncommitted") },
                .. visit.Options.Registry is null
                    ? []
                    : (Field[])[new("raw", "Do not decode schemas", FieldKind.Checkbox) { Value = visit.Get("raw") }],
            ]
        )
        {
            Buttons =
            [
                isLive ? new("Stop live tail") : new("Live tail") { Name = "live" },
                new("Export JSONL") { Url = "export", Name = "decode" },
            ],
        };
        try
        {
            var query = new RecordQuery(visit, topic);
            if (isLive)
            {
                query.RejectBounds();
            }

            return await TopicPages.CreateAsync(
                visit,
                topic,
                "records",
                [form, new RecordTable(visit.LinkTo(isLive ? "tail" : "search", ("live", null)), isLive)]
            ) with
            {
                RefreshSeconds = 0,
                Command = FormatCommand(visit, query, topic.Name, isLive),
            };
        }
        catch (ArgumentException error)
        {
            return await TopicPages.CreateAsync(
                visit,
                topic,
                "records",
                [form, new Notice(Tone.Danger, "Cannot search", error.Message)]
            ) with
            {
                RefreshSeconds = 0,
                Status = StatusCodes.Status400BadRequest,
            };
        }
    }

    // The command reads only forward, and cannot start at a group's position without joining the group.
    private static string? FormatCommand(Visit visit, RecordQuery query, string topic, bool isLive)
    {
        var command = new ShellCommand("consume", topic)
            .With("--partition", query.Partition)
            .With("--where", visit.Get("filter"))
            .With("-X", visit.Has("uncommitted") ? "isolation.level=read_uncommitted" : null);
        if (query.Decoder is not null)
        {
            command = command.WithFlag("--decode").With("--registry", visit.Options.Registry!.Url);
        }

        var (from, until) = query.From switch
        {
            "newest" => (visit.Get("until") ?? (query.Filter is null ? $"-{query.Count}" : "start"), null),
            "oldest" => ("start", visit.Get("until")),
            "group" => (null, null),
            _ => (visit.Get("at"), visit.Get("until")),
        };
        return isLive ? visit.Format(command)
            : from is null ? null
            : visit.Format(command.With("--from", from).With("--until", until).WithFlag("--exit"));
    }
}
