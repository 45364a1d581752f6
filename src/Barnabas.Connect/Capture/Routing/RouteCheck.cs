using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Routing;

/// <summary>Where the rows of a table go.</summary>
/// <param name="Table">The table.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partitioning">A phrase such as <c>by id</c> or <c>all in partition 0</c>.</param>
internal sealed record TableRoute(TableName Table, TopicRoute Topic, string Partitioning);

/// <summary>Describes the routes of tables and their problems, for <c>capture check</c>. Stateless.</summary>
internal static class RouteCheck
{
    /// <summary>Returns the routes. A table that cannot be routed has an error instead.</summary>
    /// <exception cref="ConnectException">The routing settings are invalid.</exception>
    public static (List<TableRoute> Routes, List<Finding> Findings) Run(CaptureSettings settings, IEnumerable<Table> tables)
    {
        var router = new Router(settings);
        List<TableRoute> routes = [];
        List<Finding> findings = [];
        foreach (var table in tables)
        {
            try
            {
                var partitioner = router.CreatePartitioner(table);
                routes.Add(
                    new TableRoute(
                        table.Name,
                        router.GetTopic(table.Name),
                        partitioner is Partitioner.Fixed single
                            ? $"all in partition {single.Partition}"
                            : $"by {JoinNames(table, partitioner.Columns)}"
                    )
                );
                if (JoinNames(table, partitioner.Columns.Except(table.Key)) is { Length: > 0 } names)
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
                .GroupBy(route => route.Topic.Name)
                .Where(topic => settings.Canal is null && topic.Count() > 1)
                .Select(topic => new Finding(
                    IsError: false,
                    $"{string.Join(" and ", topic.Select(route => route.Table))} share the topic {topic.Key}, where their keys can "
                        + "collide; name their topics with canal.mq.dynamicTopic"
                ))
        );
        return (routes, findings);
    }

    private static string JoinNames(Table table, IEnumerable<int> slots) =>
        string.Join(", ", slots.Select(slot => table.Columns[slot].Name));
}
