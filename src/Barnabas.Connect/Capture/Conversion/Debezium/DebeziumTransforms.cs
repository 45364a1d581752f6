using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Config;
using Barnabas.Protocol.Patterns;
using static Barnabas.Connect.Capture.Conversion.SettingRule;

namespace Barnabas.Connect.Capture.Conversion.Debezium;

/// <summary>Converts the chain of single message transformations. It needs the converted tables. Owned by one conversion.</summary>
internal sealed class DebeziumTransforms(ForeignSettings input, ConvertedFile output)
{
    public const string AllTables = @".*\..*";

    private const string Flat = "io.debezium.transforms.ExtractNewRecordState",
        Unwrap = "io.debezium.transforms.UnwrapFromEnvelope",
        Insert = "org.apache.kafka.connect.transforms.InsertField$Value",
        Outbox = "io.debezium.transforms.outbox.EventRouter",
        Router = "org.apache.kafka.connect.transforms.RegexRouter",
        Deletes = "delete.tombstone.handling.mode";

    private static readonly SettingRule[] Rules =
    [
        Error("predicate", "the predicate has no equivalent, so the transformation would apply to the records of every table"),
        Error("topic.field partition.field offset.field timestamp.field", "records would lack the field; only static.field is converted"),
        Error("route.by.field", "rows would go to the topics of their tables"),
        Error("drop.fields.header.name", "consumers would receive the dropped fields; list them in columns.exclude"),
        Error("tracing.with.context.field.only", "consumers would receive every event without a tracing header", "false"),
        Warning("tracing.*", "events have no tracing headers"),
        Warning("table.field.event.schema.version", "the schemas of events have no version"),
        Warning("table.fields.additional.error.on.missing", "a capture stops if an additional column is missing", "true"),
        Warning(
            "table.field.event.type",
            "as in Debezium 3.3, consumers receive the type only by outbox.table.fields.additional.placement"
        ),
        DebeziumRules.NullDefaults,
        Unneeded("plugin.version negate drop.fields.* drop.tombstones delete.handling.mode"),
    ];

    public void Convert()
    {
        output.Set("format", "debezium");
        HashSet<string> seen = [];
        foreach (var alias in input.Take("transforms")?.Items ?? [])
        {
            var options = input.TakeSection($"transforms.{alias}.");
            var type = options.Take("type");
            if (type?.Value == Insert && !seen.Contains(Outbox))
            {
                seen.Add(Insert);
                ConvertInsertion(type, options);
            }
            else if (type?.Value is Flat or Unwrap && seen.Contains(Insert))
            {
                Reject(
                    type.Label,
                    options,
                    "consumers would receive the inserted fields, which it removes; remove the earlier InsertField"
                );
            }
            else if (type?.Value is not (Flat or Unwrap or Outbox or Router))
            {
                Reject(
                    type?.Label ?? "transforms",
                    options,
                    $"the transformation is not supported, so {Describe(type?.Value.Split('.')[^1].Split('$')[0])}"
                );
            }
            else if (!seen.Add(type.Value == Unwrap ? Flat : type.Value) || (type.Value == Outbox && seen.Count > 1))
            {
                Reject(
                    type.Label,
                    options,
                    "a capture applies each transformation once, and the outbox first, so records would lack this one"
                );
            }
            else
            {
                Convert(type, options);
            }
        }
    }

    private static string Describe(string? type) =>
        type switch
        {
            "Filter" => "consumers would receive the records that it drops",
            "MaskField" or "ReplaceField" =>
                "consumers would receive the original fields; use columns.exclude or column.mask.* to hide them",
            "ByLogicalTableRouter" or "ContentBasedRouter" or "TimestampRouter" =>
                "records would go to the topics of their tables; see topics.regex",
            "ValueToKey" or "PartitionRouting" => "records would move to other partitions; see message.key.columns",
            "InsertField" => "keys and outbox events would lack the field",
            "ExtractField" => "consumers would receive the whole key or value, and keys could move to other partitions",
            _ => "consumers would receive untransformed records, including any data that it hides",
        };

    private void Reject(string label, ForeignSettings options, string effect) =>
        output.Reject(string.Join(", ", options.TakeAll().Select(option => option.Label).Prepend(label)), effect);

    private void Convert(ForeignSetting type, ForeignSettings options)
    {
        var prefix = type.Value switch
        {
            Flat or Unwrap => "flat.",
            Outbox => "outbox.",
            _ => "topics.",
        };
        if (type.Value is Flat or Unwrap)
        {
            output.Set("format", "flat");
            output.Set(prefix + Deletes, options.Find(Deletes) is null ? ConvertOlderDeletes(type, options) : null);
        }
        else if (type.Value == Outbox)
        {
            output.Set("outbox.tables", TakeOutboxTables(options) ?? AllTables);
        }
        else if (options.Find("regex") is null || options.Find("replacement") is null)
        {
            output.Reject(type.Label, "regex or replacement is missing; set topics.regex and topics.replacement");
        }

        var keys = OutputReader.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal) && key != "outbox.tables");
        foreach (var option in keys.SelectMany(key => options.TakeAll(key[prefix.Length..])))
        {
            var isVerbatim = option.IsIn("replacement route.topic.replacement add.fields.prefix add.headers.prefix");
            output.Set(prefix + option.Key, isVerbatim ? option.Value : output.Translate(option));
            if (
                isVerbatim
                    ? Base.Text.Placeholders.HasAny(option.Value)
                    : option.IsIn("regex route.topic.regex") && !JavaPatterns.IsPortable(option.Value)
            )
            {
                output.Reject(
                    option.Label,
                    $"a capture reads the value differently, so topics or fields would have other names; rewrite {prefix}{option.Key}"
                );
            }
        }

        output.Report(options, Rules);
    }

    private void ConvertInsertion(ForeignSetting type, ForeignSettings options)
    {
        var (name, text) = (options.Take("static.field"), options.Take("static.value"));
        if (name is not null && text is not null && !name.Value.AsSpan().ContainsAny(",;:!") && !text.Value.AsSpan().ContainsAny(",;"))
        {
            var earlier = output.Values.TryGetValue("static.fields", out var list) ? list + ',' : "";
            output.Set("static.fields", $"{earlier}{name.Value.TrimEnd('?')}:{output.Translate(text)}");
        }
        else if ((name ?? text) is not null)
        {
            output.Reject(
                type.Label,
                "records would lack the field; static.fields needs an optional field, and a value without ',' and ';'"
            );
        }

        output.Report(options, Rules);
    }

    private string ConvertOlderDeletes(ForeignSetting type, ForeignSettings options)
    {
        var (mode, drops) = (options.Take("delete.handling.mode"), options.Take("drop.tombstones"));
        if ((mode ?? drops) is null && type.Value == Unwrap)
        {
            return "drop";
        }

        if ((mode ?? drops) is not { } given)
        {
            output.Warn(
                type.Label,
                $"a delete becomes a tombstone, as in Debezium 3.3; if your version drops deletes, set flat.{Deletes}=drop"
            );
            return "tombstone";
        }

        var converted = (mode?.Value.ToLowerInvariant() ?? "drop", drops?.Value.ToLowerInvariant() ?? "true") switch
        {
            ("drop", "true") => "drop",
            ("drop" or "none", "false") => "tombstone",
            ("none", "true") => "delete-to-tombstone",
            ("rewrite", "true") => "rewrite",
            ("rewrite", "false") => "rewrite-with-tombstone",
            _ => null,
        };
        if (converted is null)
        {
            output.Reject(given.Label, $"the handling of deletes is unknown, so consumers would receive none; correct flat.{Deletes}");
        }
        else if (converted != "tombstone" && type.Value == Flat)
        {
            output.Warn(
                given.Label,
                $"the setting is converted, but Debezium 3.3 ignores it; to replace that version, set flat.{Deletes}=tombstone"
            );
        }

        return converted ?? "drop";
    }

    /// <summary>Takes a predicate over topics if it can be expressed by tables. The rules report any other predicate.</summary>
    private string? TakeOutboxTables(ForeignSettings options)
    {
        var prefix = $"predicates.{options.Find("predicate")?.Value}.";
        if (
            input.Find(prefix + "type")?.Value != "org.apache.kafka.connect.transforms.predicates.TopicNameMatches"
            || options.Find("negate")?.Is("false") == false
            || input.Find(prefix + "pattern") is not { HasPlaceholder: false, Value: var pattern }
            || !JavaPatterns.IsPortable(pattern)
            || FindTables(pattern) is not { Length: > 0 } tables
        )
        {
            return null;
        }

        options.Take("predicate");
        input.TakeSection(prefix);
        return tables;
    }

    private string? FindTables(string topics)
    {
        var name = output.Values.GetValueOrDefault("name", "");
        var tables = NamePattern.SplitList(output.Values.GetValueOrDefault("tables"));
        if (!tables.Append(name).Any(NameMatcher.IsExpression))
        {
            // The list may have another case than the tables, whose names the topics have.
            var matcher = new NamePattern("predicates", $"(?:{topics})");
            return string.Join(',', tables.Where(table => matcher.IsMatch($"{name}.{table}")));
        }

        topics = topics.TrimStart('^');
        var start = Array.Find([Regex.Escape(name + '.'), name + '.'], text => topics.StartsWith(text, StringComparison.Ordinal));
        return
            start is not null && !topics.AsSpan().ContainsAny("|,;") && topics[start.Length..] is [not ('*' or '+' or '?' or '{'), ..] rest
            ? JavaPatterns.ToEntry(rest, dots: 1)
            : null;
    }
}
