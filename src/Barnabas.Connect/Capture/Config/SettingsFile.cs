using System.Globalization;
using Barnabas.Base.Text;
using Barnabas.Client.Options;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Masking;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Loads the properties file of a capture. Stateless.</summary>
internal static class SettingsFile
{
    private static readonly string KafkaPrefix = ConnectorKind.Capture.KeyPrefix;

    /// <summary>Every key, except the aliases, the masks and <c>kafka.*</c>.</summary>
    public static IReadOnlyList<string> Keys { get; } =
    [
        "name",
        "source",
        "source.password",
        "source.tls",
        "source.tls.ca",
        "source.allow.public.key.retrieval",
        "source.server.id",
        "source.slot",
        "source.publication",
        "tables",
        "tables.exclude",
        "columns.include",
        "columns.exclude",
        "include.unknown.datatypes",
        "format",
        "snapshot",
        AcceptedRisks.Key,
        "decimal.handling.mode",
        "time.zone",
        "oversize",
        "http.listen",
        "canal.mq.topic",
        "canal.mq.dynamicTopic",
        "canal.mq.partition",
        "canal.mq.partitionsNum",
        "canal.mq.partitionHash",
        "canal.mq.dynamicTopicPartitionNum",
        "canal.mq.database.hash",
        .. OutputReader.Keys,
    ];

    /// <summary>Loads and validates a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="environment">Returns an environment variable, or null. The default is the environment of the process.</param>
    /// <exception cref="ConnectException">The file is unreadable or invalid. The message names the line, and never a password.</exception>
    public static CaptureSettings Load(string path, Func<string, string?>? environment = null)
    {
        List<string> warnings = [];
        var lines = SettingValues.ReadFile(path, keepsRepeatedKeys: true);
        var values = new SettingValues(path, ReadEntries(path, lines, warnings), environment ?? Environment.GetEnvironmentVariable);
        var format = values.Choose(
            "format",
            ("debezium", CaptureFormat.Debezium),
            ("canal", CaptureFormat.Canal),
            ("flat", CaptureFormat.Flat)
        );
        return new CaptureSettings
        {
            Name = values.RequireName("shop"),
            Source = ReadSource(values),
            Tables = ReadFilter(values, ReadMasks(path, lines, values)),
            Format = format ?? CaptureFormat.Debezium,
            IsFormatAmbiguous = format is null && lines.Exists(line => line.Key.StartsWith("canal.", StringComparison.Ordinal)),
            Snapshot = values.Choose(
                "snapshot",
                ("initial", SnapshotMode.Initial),
                ("once", SnapshotMode.Once),
                ("never", SnapshotMode.Never)
            ) ?? default,
            AcceptedRisks = new AcceptedRisks(values.Find(AcceptedRisks.Key)),
            DecimalHandling = values.Choose(
                "decimal.handling.mode",
                ("string", DecimalHandling.String),
                ("precise", DecimalHandling.Precise),
                ("double", DecimalHandling.Double)
            ) ?? DecimalHandling.String,
            TimeZone = values.Find("time.zone") is { } zone ? values.Convert("time.zone", () => ParseZone(zone)) : TimeZoneInfo.Utc,
            OversizeKeyOnly = values.Choose("oversize", ("stop", false), ("key-only", true)) ?? false,
            Output = OutputReader.Read(values, format ?? CaptureFormat.Debezium),
            Canal = ReadRouting(values),
            Kafka = KafkaSettings.Read(ConnectorKind.Capture, KafkaPrefix, values),
            HttpListen = values.FindEndPoint("http.listen"),
            Warnings = warnings,
        };
    }

    /// <summary>Returns the entries that have an effect. The exception lists every line that cannot be accepted.</summary>
    private static Dictionary<string, PropertyEntry> ReadEntries(string path, List<PropertyEntry> lines, List<string> warnings)
    {
        Dictionary<string, PropertyEntry> entries = [];
        List<string> errors = [];
        var isCanalFormat = lines.Exists(line => line.Key == "format" && line.Value.Equals("canal", StringComparison.OrdinalIgnoreCase));
        foreach (var entry in lines.Where(line => !MaskSettings.IsKey(line.Key)))
        {
            var key = entry.Key switch
            {
                "canal.instance.filter.regex" => "tables",
                "canal.instance.filter.black.regex" => "tables.exclude",
                var other => other,
            };
            var place = $"{path}, line {entry.Line}";
            if (!Keys.Contains(key) && ForeignKeys.IsIgnored(entry) && FindNearest(key) is null)
            {
                if (key != "canal.mq.flatMessage" || !isCanalFormat)
                {
                    var remedy = entry.Value is "" or "false" || key.Contains(".filter.") ? null : ForeignKeys.FindRemedy(key);
                    warnings.Add($"{place}: {key} has no effect{(remedy is null ? "" : $"; {remedy}")}");
                }

                continue;
            }

            if (!Keys.Contains(key) && DescribeUnknown(entry) is { } problem)
            {
                errors.Add($"{place}: {problem}");
            }
            else if (entries.TryGetValue(key, out var earlier) && earlier.Key != entry.Key)
            {
                errors.Add($"{place}: {entry.Key} is another name for {earlier.Key}; remove one of them");
            }
            else
            {
                // The last line of a key applies. For an exclusion, that would publish what the earlier line hides.
                if (
                    (key is "tables" or "tables.exclude" || key.StartsWith("columns.", StringComparison.Ordinal))
                    && entries.ContainsKey(key)
                    && NamePattern.SplitList(earlier.Value).Except(NamePattern.SplitList(entry.Value)).Any()
                )
                {
                    (key is "tables" or "columns.include" ? warnings : errors).Add(
                        $"{place}: {entry.Key} replaces line {earlier.Line}; write all patterns in one line, with commas"
                    );
                }

                entries[key] = entry;
            }
        }

        return errors.Count == 0 ? entries : throw new ConnectException(string.Join(Environment.NewLine, errors));
    }

    private static string? FindNearest(string key) =>
        NearestName.Find(key, [.. Keys, "canal.instance.filter.regex", "canal.instance.filter.black.regex"]);

    /// <summary>Returns null for a client setting, which is validated later.</summary>
    private static string? DescribeUnknown(PropertyEntry entry)
    {
        var key = entry.Key;
        if (FindNearest(key) is { } nearest)
        {
            return $"the setting {key} is unknown; did you mean {nearest}?";
        }

        if (ForeignKeys.FindRemedy(key) is { } remedy)
        {
            return $"{key} is not supported; {remedy}";
        }

        if (key.StartsWith(KafkaPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        // A line without a value may be the rest of a password that an editor has wrapped.
        return entry.Value.Length == 0 ? "the line is not a known setting; write KEY=VALUE"
            : new Client.ProducerOptions().IsKnownKey(key) ? $"the setting {key} is unknown; did you mean {KafkaPrefix}{key}?"
            : $"the setting {key} is unknown; remove it";
    }

    private static SourceSettings ReadSource(SettingValues values)
    {
        var tls = values.Choose(
            "source.tls",
            ("verify-full", SourceTls.VerifyFull),
            ("verify-ca", SourceTls.VerifyCa),
            ("require", SourceTls.Require),
            ("off", SourceTls.Off)
        );
        var caFile = values.Find("source.tls.ca") is { } file ? Path.Combine(values.Directory, file) : null;
        if (caFile is not null && (tls is SourceTls.Off or SourceTls.Require || !File.Exists(caFile)))
        {
            throw values.Invalid(
                "source.tls.ca",
                File.Exists(caFile) ? "a CA has no effect unless source.tls is verify-full or verify-ca" : $"{caFile} does not exist"
            );
        }

        // A CA shows that the user expects TLS, even to a loopback address.
        var url = values.Require("source", "mysql://capture@localhost:3306");
        var source = values.Convert("source", () => SourceUrl.Parse(url, tls ?? (caFile is null ? null : SourceTls.VerifyFull)));
        string[] foreign =
            source.Kind == SourceKind.PostgreSql
                ? ["source.server.id", "source.allow.public.key.retrieval", .. TypeAliases.Keys]
                : ["source.slot", "source.publication", "include.unknown.datatypes"];
        if (Array.Find(foreign, key => values.Find(key) is not null) is { } unused)
        {
            throw values.Invalid(unused, "the setting does not apply to this kind of database; remove it");
        }

        var password = values.Find("source.password");
        return password is not null && source.Password.Length > 0
            ? throw values.Invalid("source.password", "the source URL has a password too; remove one of them")
            : source with
            {
                Password = password ?? source.Password,
                CaFile = caFile,
                AllowPublicKeyRetrieval = values.FindFlag("source.allow.public.key.retrieval") ?? false,
                ServerId = (uint?)values.FindNumber("source.server.id", 1, uint.MaxValue),
                Slot = values.Find("source.slot"),
                Publication = values.Find("source.publication"),
            };
    }

    /// <summary>Every line of a repeated key applies.</summary>
    private static List<ColumnRule> ReadMasks(string path, List<PropertyEntry> lines, SettingValues values)
    {
        List<ColumnRule> rules = [];
        foreach (var line in lines.Where(line => MaskSettings.IsKey(line.Key)))
        {
            try
            {
                rules.AddRange(MaskSettings.Parse(line, values.Resolve));
            }
            catch (Exception invalid) when (invalid is FormatException or ArgumentException or IOException or ConnectException)
            {
                throw new ConnectException($"{path}, line {line.Line}: {invalid.Message}");
            }
        }

        return rules;
    }

    private static TableFilter ReadFilter(SettingValues values, List<ColumnRule> masks)
    {
        var filter = new TableFilter(
            values.Require("tables", @"shop\\..*"),
            values.Find("tables.exclude"),
            values.Find("columns.exclude"),
            values.Find("columns.include"),
            masks
        )
        {
            OmitsUnknownTypes = values.FindFlag("include.unknown.datatypes") == false,
        };
        if (filter.IncludedColumns.Count == 0 && values.FindVerbatim("columns.include") is not null)
        {
            throw values.Invalid("columns.include", "the list is empty; to publish every column, remove the line");
        }

        foreach (var key in (string[])["tables", "tables.exclude", "columns.include", "columns.exclude"])
        {
            var form = key is "columns.include" or "columns.exclude" ? "DATABASE.TABLE.COLUMN" : "DATABASE.TABLE";

            // Such a name matches nothing. An exclusion would silently publish what it is meant to hide.
            if (
                NamePattern
                    .SplitList(values.Find(key))
                    .FirstOrDefault(text => new NamePattern(key, text).IsLiteral && text.Count('.') < form.Count('.')) is
                { } name
            )
            {
                throw values.Invalid(key, $"'{name}' is not a whole name; write {form}, or a regular expression");
            }
        }

        return filter.Included.Count > 0 ? filter : throw values.Invalid("tables", "the list is empty");
    }

    private static CanalRouting? ReadRouting(SettingValues values)
    {
        var routing = new CanalRouting
        {
            Topic = values.Find("canal.mq.topic"),
            DynamicTopic = values.Find("canal.mq.dynamicTopic"),
            Partition = (int?)values.FindNumber("canal.mq.partition", 0, 99_999),
            PartitionsNum = (int?)values.FindNumber("canal.mq.partitionsNum", 1, 100_000),
            PartitionHash = values.Find("canal.mq.partitionHash"),
            DynamicTopicPartitionNum = values.Find("canal.mq.dynamicTopicPartitionNum"),
            DatabaseHash = values.FindFlag("canal.mq.database.hash") ?? true,
        };
        return routing == new CanalRouting() ? null : routing;
    }

    private static TimeZoneInfo ParseZone(string text)
    {
        var offset = text.Length >= 3 && text[..3].ToUpperInvariant() is "UTC" or "GMT" ? text[3..] : text;
        if (offset.Length == 0)
        {
            return TimeZoneInfo.Utc;
        }

        if (
            offset[0] is '+' or '-'
            && TimeSpan.TryParseExact(offset[1..], [@"h\:mm", "%h"], CultureInfo.InvariantCulture, out var span)
            && span <= TimeSpan.FromHours(14)
        )
        {
            return TimeZoneInfo.CreateCustomTimeZone(text, offset[0] == '-' ? -span : span, text, text);
        }

        return TimeZoneInfo.TryFindSystemTimeZoneById(text, out var zone)
            ? zone
            : throw new FormatException(
                $"'{text}' is unknown; write UTC, an offset such as +08:00, or a name such as Asia/Shanghai, which needs the tzdata package"
            );
    }
}
