using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Outbox;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Routing;

/// <summary>Where the rows of a table go.</summary>
/// <param name="Table">The table.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partitioning">A phrase such as <c>by id</c> or <c>all in partition 0</c>.</param>
internal sealed record TableRoute(TableName Table, TopicRoute Topic, string Partitioning)
{
    /// <summary>The table's encoder. It is null for an outbox, whose <see cref="Topic"/> is only a template.</summary>
    public RowEncoder? Encoder { get; init; }

    public OutboxEncoder? Outbox { get; init; }
}

/// <summary>Describes the routes of tables and their problems, for <c>capture check</c>. Stateless.</summary>
internal static class RouteCheck
{
    /// <summary>Returns the routes. A table that cannot be routed has an error instead.</summary>
    /// <exception cref="ConnectException">The routing settings are invalid.</exception>
    public static (List<TableRoute> Routes, List<Finding> Findings) Run(CaptureSettings settings, IReadOnlyList<Table> tables)
    {
        var encoders = new ChangeEncoder(settings);
        List<TableRoute> routes = [];
        List<Finding> findings = [];
        foreach (var table in tables)
        {
            try
            {
                if (encoders.GetEncoder(table) is OutboxEncoder outbox)
                {
                    var template = new TopicRoute(settings.Output.Outbox!.Topic.Replacement, null);
                    routes.Add(new TableRoute(table.Name, template, $"outbox events by {outbox.PartitionColumn}") { Outbox = outbox });
                    continue;
                }

                if (settings.Output.ValueEncoding == RecordEncoding.String)
                {
                    findings.Add(
                        new Finding(IsError: false, $"{table.Name} is not an outbox, so value.encoding=string makes its rows ambiguous")
                    );
                }

                var encoder = (RowEncoder)encoders.GetEncoder(table);
                var partitioner = encoder.Partitioner;
                var columns = GetNames(encoder.Key.Table, partitioner.Columns);
                routes.Add(
                    new TableRoute(
                        table.Name,
                        encoder.Topic,
                        partitioner is Partitioner.Fixed single
                            ? $"all in partition {single.Partition}"
                            : $"by {string.Join(", ", columns)}"
                    )
                    {
                        Encoder = encoder,
                    }
                );
                if (string.Join(", ", columns.Except(GetNames(table, table.Key))) is { Length: > 0 } names)
                {
                    findings.Add(
                        new Finding(
                            IsError: false,
                            $"{table.Name} is partitioned by {names} outside its primary key, "
                                + "so an update can move a row to another partition"
                                + (settings.Source.Kind == SourceKind.PostgreSql ? ", and a delete needs REPLICA IDENTITY FULL" : "")
                        )
                    );
                }
            }
            catch (ConnectException invalid)
            {
                findings.Add(new Finding(IsError: true, invalid.Message.TrimEnd('.')));
            }
        }

        // Canal's routing shares topics on purpose. The default routing shares one only after it has replaced characters.
        findings.AddRange(
            routes
                .Where(route => route.Encoder is not null)
                .GroupBy(route => route.Topic.Name)
                .Where(topic => settings.Canal is null && topic.Count() > 1)
                .Select(topic => new Finding(
                    IsError: false,
                    $"{string.Join(" and ", topic.Select(route => route.Table))} share the topic {topic.Key}, where their keys can "
                        + (settings.Output.Topics is null ? "collide; name their topics with canal.mq.dynamicTopic" : "collide")
                ))
        );
        return (
            routes,
            [.. findings.Distinct(), .. FindUnusedEntries(settings, tables), .. settings.Output.Aliases.FindUnusedEntries(tables)]
        );
    }

    // After a typo, the records would silently have another topic or key.
    private static IEnumerable<Finding> FindUnusedEntries(CaptureSettings settings, IReadOnlyList<Table> tables) =>
        from entry in (settings.Output.Outbox?.Tables ?? [])
            .Select(pattern => (Key: "outbox.tables", Pattern: pattern))
            .Concat(settings.Output.CustomKeys.Select(key => (Key: "message.key.columns", Pattern: key.Tables)))
        where !tables.Any(table => entry.Pattern.IsMatch(table.Name.ToString()))
        select new Finding(
            IsError: true,
            $"the entry {entry.Pattern.Text} of {entry.Key} matches no captured table; correct it, or add the table to tables"
        );

    private static string[] GetNames(Table table, int[] slots) => Array.ConvertAll(slots, slot => table.Columns[slot].Name);
}
