using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Routing;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Decides which existing topics and records belong to a table. Immutable.</summary>
internal sealed partial class RecordOwners(CaptureSettings settings)
{
    /// <summary>Returns true if the name fits the template of the outbox topics, before or after <c>topics.regex</c>.</summary>
    public bool CanHaveEvents(string topic) =>
        topic[0] != '_' && settings.Output.Outbox is { } outbox && (Fits(outbox.Topic, topic) || Fits(settings.Output.Topics, topic));

    /// <summary>Returns the records of a table.</summary>
    /// <param name="route">The table's route.</param>
    /// <param name="records">The records of a topic.</param>
    /// <param name="isShared">True if other captured tables have the same topic.</param>
    public List<ExistingRecord> Select(TableRoute route, List<ExistingRecord> records, bool isShared)
    {
        if (route.Encoder is not { } encoder)
        {
            return records.FindAll(record => record.Sample.Headers.Contains("id"));
        }

        string[] columns = [.. Field.GetImage(encoder.Key.Table).Select(field => settings.GetFieldName(field.Column.Name))];
        var namespaces = Array.ConvertAll(Enum.GetValues<NameAdjustment>(), mode =>
            (settings with { Output = settings.Output with { SchemaNames = mode } }).GetSchemaName(route.Table, "")
        );
        var rows = records.FindAll(record => !record.IsStatement);
        var named = rows.FindAll(record => record.Table is { } table ? table == route.Table : namespaces.Contains(record.Namespace));
        if (named.Exists(record => record.Value is not null))
        {
            return named;
        }

        // A record can have another name than its table, for example that of a partition.
        return isShared || settings.Canal is not null
            ? rows.FindAll(record => record is { Table: null, Namespace: null } && !columns.Except(record.Columns).Any())
            : rows.FindAll(record =>
                record.Value is null or { Encoding: RecordEncoding.Avro }
                || record.Columns.Intersect(columns).Any()
                || record.Value.Bytes.AsSpan().StartsWith("Struct{"u8)
            );
    }

    private static bool Fits(TopicRewrite? rewrite, string topic) =>
        rewrite is not null
        && Regex.IsMatch(
            topic,
            $"^{string.Join(".*", Group().Split(rewrite.Replacement).Select(text => Regex.Escape(Router.ReplaceIllegal(text))))}$",
            RegexOptions.NonBacktracking
        );

    [GeneratedRegex(@"\$\{[^}]*\}")]
    private static partial Regex Group();
}
