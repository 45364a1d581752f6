using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The mirrors whose target is this cluster, and the marks of mirror topics on other pages. Stateless.</summary>
internal static class MirrorsPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var admin = new MirrorAdmin(visit.Admin);
        var timeout = visit.PartialTime;
        var mirrors = await visit.RequireAsync(new("the mirrors", "Describe and DescribeConfigs on the cluster"), async token =>
            await admin.DescribeAsync(await admin.ListAsync(token), timeout, token)
        );
        var empty = new EmptyState("mirrors", "There is no mirror. A mirror copies topics of another cluster, with the same offsets:")
        {
            Command = visit.Format(new ShellCommand("mirror create", "dr").With("--from", "HOST:9092").With("--topics", "orders")),
        };
        var copies = await visit.RequireAsync(new("the mirrors in copy mode", "Describe on the topics"), token =>
            CopyMirrors.ReadAsync(visit.Admin, token)
        );
        if (mirrors.Count + copies.Reports.Count + copies.Unreadable.Count == 0)
        {
            return new Page("Mirrors", [empty]);
        }

        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        List<MirrorStatusLine> lines =
        [
            .. mirrors.SelectMany(mirror => mirror.GetLines()),
            .. copies.Reports.SelectMany(copy => copy.GetLines(nowMs, ms => Figures.Duration(ms / 1000.0))),
            .. copies.Unreadable.Select(copy => new MirrorStatusLine(
                copy.Name,
                null,
                MirrorStatusLine.Remark,
                null,
                null,
                $"its state is unknown: {copy.Reason}"
            )),
        ];

        // A copy has the name of its source topic only without a prefix.
        var targets = copies
            .Reports.SelectMany(copy => copy.Stored.Topics, (copy, topic) => (Key: (copy.Name, topic.Name), topic.Target))
            .ToLookup(each => each.Key, each => each.Target);
        var sources = new Grid(
            "Sources",
            ["Mirror", "State", "Source", "Patterns", Column.Number("Topics")],
            [
                .. mirrors.Select(
                    Cell[] (mirror) =>
                        [
                            mirror.Name,
                            FormatState(mirror.State),
                            Cell.Code(mirror.Definition.Source),
                            Cell.Code(mirror.Definition.Find(MirrorKeys.Topics)),
                            Figures.Count(mirror.Topics.Count),
                        ]
                ),
                .. copies.Reports.Select(
                    Cell[] (copy) =>
                        [
                            copy.Name,
                            FormatState(copy.GetState(nowMs)),
                            Cell.Code(copy.Stored.Source),
                            Cell.Code(copy.Stored.Patterns),
                            Figures.Count(copy.Stored.Topics.Count),
                        ]
                ),
            ]
        );
        var topics = new Listing<MirrorStatusLine>(
            visit,
            "mirror topics",
            lines.Where(line => line.Topic is not null).OrderBy(line => line.Note is null),
            line => line.Topic!,
            new(
                "Topic",
                line =>
                    (
                        line.State == MirrorStatusLine.Skipped
                            ? new Cell(line.Topic!)
                            : Links.Topic(targets[(line.Mirror, line.Topic!)].FirstOrDefault(line.Topic!))
                    ) with
                    {
                        Detail = line.Note,
                    },
                line => line.Topic
            ),
            new("Mirror", line => line.Mirror, line => line.Mirror),
            new("State", line => FormatState(line.State), line => line.State),
            new(Column.Number("Lag"), line => IsIdle(line) ? Cell.None : StateCells.Lag(line.Lag, hasExpired: false), line => line.Lag),
            new(Column.Number("Behind"), line => IsIdle(line) ? Cell.None : Figures.Duration(line.BehindMs / 1000.0), line => line.BehindMs)
        );
        return new Page(
            "Mirrors",
            [
                .. lines
                    .Where(line => line.Topic is null)
                    .GroupBy(line => (line.Mirror, IsError: line.State == MirrorStatusLine.Retrying))
                    .Select(notes => new Notice(
                        notes.Key.IsError ? Tone.Warning : Tone.Neutral,
                        $"Mirror {notes.Key.Mirror} {(notes.Key.IsError ? "cannot synchronize" : "has notes")}"
                    )
                    {
                        Items = [.. notes.Select(line => line.Note!)],
                    }),
                sources,
                topics.ToGrid(new("mirrors", "No topic of the source matches yet.")),
            ]
        );
    }

    /// <summary>Returns the mark of each read-only mirror topic. Without the permission to read that, there are none.</summary>
    /// <param name="visit">The request.</param>
    /// <param name="topics">All topics, or one.</param>
    public static async Task<Dictionary<string, string>> ReadMarksAsync(Visit visit, IReadOnlyList<TopicInfo> topics)
    {
        var admin = new MirrorAdmin(visit.Admin);
        var name = topics is [var only] ? $"the mirror of {only.Name}" : "the mirror topics";
        return await visit.ReadAsync(new(name, "DescribeConfigs on the topics", MaxAgeSeconds: 4), async token =>
        {
            try
            {
                // A cluster without mirrors is spared a request that names every topic.
                return (topics.Count > 1 && await admin.ListAsync(token) is [] ? [] : await admin.FindTopicsAsync(topics, token))
                    .Where(topic => topic.State != MirrorState.Promoted)
                    .ToDictionary(topic => topic.Name, topic => $"read-only, in mirror {topic.Settings.Mirror}");
            }
            catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed)
            {
                return [];
            }
        }) ?? [];
    }

    private static bool IsIdle(MirrorStatusLine line) =>
        line.State == MirrorStatusLine.Skipped || MirrorTopicSettings.ParseState(line.State) == MirrorState.Promoted;

    private static Cell FormatState(string state) =>
        Cell.Badge(
            state,
            MirrorTopicSettings.ParseState(state) switch
            {
                MirrorState.Mirroring => Tone.Good,
                MirrorState.Failed => Tone.Danger,
                MirrorState.Promoting or MirrorState.Truncating => Tone.Accent,
                MirrorState.Promoted => Tone.Neutral,
                _ => Tone.Warning,
            }
        );
}
