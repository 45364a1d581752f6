using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Schemas;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config.Output;

/// <summary>Reads the <see cref="OutputSettings"/> of a file, and rejects a key that would have no effect. Stateless.</summary>
internal static class OutputReader
{
    public static IReadOnlyList<string> Keys { get; } =
    [
        "skipped.operations",
        "tombstones.on.delete",
        "include.schema.changes",
        "time.precision.mode",
        "bigint.unsigned.handling.mode",
        "event.converting.failure.handling.mode",
        "message.key.columns",
        .. TypeAliases.Keys,
        "static.fields",
        "key.encoding",
        "value.encoding",
        "schema.name.adjustment.mode",
        "field.name.adjustment.mode",
        "registry.url",
        "registry.username",
        "registry.password",
        "registry.token",
        "registry.tls.ca",
        "topics.regex",
        "topics.replacement",
        "flat.delete.tombstone.handling.mode",
        "flat.add.fields",
        "flat.add.fields.prefix",
        "flat.add.headers",
        "flat.add.headers.prefix",
        "outbox.tables",
        "outbox.table.field.event.id",
        "outbox.table.field.event.key",
        "outbox.table.field.event.payload",
        "outbox.table.field.event.timestamp",
        OutboxSettings.PlacementKey,
        "outbox.table.expand.json.payload",
        "outbox.table.json.payload.null.behavior",
        "outbox.table.op.invalid.behavior",
        "outbox.route.by.field",
        "outbox.route.topic.regex",
        "outbox.route.topic.replacement",
        "outbox.route.tombstone.on.empty.payload",
    ];

    /// <exception cref="ConnectException">A setting is invalid. The message names the line.</exception>
    public static OutputSettings Read(SettingValues values, CaptureFormat format)
    {
        var (key, value) = (ReadEncoding(values, "key.encoding"), ReadEncoding(values, "value.encoding"));
        var hasAvro = key == RecordEncoding.Avro || value == RecordEncoding.Avro;
        var hasOutbox = values.Find("outbox.tables") is not null;
        var hasCanalRouting = values.Keys.Any(name => name.StartsWith("canal.mq.", StringComparison.Ordinal));
        var given = Keys.Where(name => values.FindVerbatim(name) is { Length: > 0 }).ToList();
        foreach (var name in given)
        {
            var problem = name.Split('.')[0] switch
            {
                not ("skipped" or "include") when format == CaptureFormat.Canal => "the setting does not apply to format=canal; remove it",
                "flat" when format != CaptureFormat.Flat => "the setting needs format=flat",
                "static" when hasOutbox => "the setting does not apply to outbox events; remove it",
                "outbox" when !hasOutbox => "the setting needs outbox.tables",
                "registry" when !hasAvro => "the setting needs key.encoding=avro or value.encoding=avro",
                "value" when value == RecordEncoding.String && !hasOutbox => "only the payloads of outbox.tables can be strings",
                "topics" or "message" or "registry" when hasCanalRouting =>
                    "the setting does not apply to Canal's routing; remove it or the canal.mq.* settings",
                "value"
                    when value == RecordEncoding.Avro && "key-only".Equals(values.Find("oversize"), StringComparison.OrdinalIgnoreCase) =>
                    "an Avro schema requires its columns in every row; remove oversize=key-only",
                _ => null,
            };
            if (problem is not null)
            {
                throw values.Invalid(name, problem);
            }
        }

        return new OutputSettings
        {
            SkippedOperations = ReadSkipped(values),
            WritesTombstones = values.FindFlag("tombstones.on.delete") ?? true,
            TimePrecision = values.Choose(
                "time.precision.mode",
                ("adaptive", TimePrecision.Adaptive),
                ("adaptive_time_microseconds", TimePrecision.AdaptiveTimeMicroseconds),
                ("connect", TimePrecision.Connect)
            ) ?? default,
            WritesDdl = values.FindFlag("include.schema.changes") ?? true,
            SubstitutesValues = values.Choose("event.converting.failure.handling.mode", ("fail", false), ("warn", true)) ?? false,
            UnsignedBigints = values.Choose(
                "bigint.unsigned.handling.mode",
                ("long", UnsignedHandling.Long),
                ("precise", UnsignedHandling.Precise)
            ) ?? default,
            CustomKeys = ReadCustomKeys(values),
            Aliases = TypeAliases.Read(values),
            StaticFields = ReadStaticFields(values),
            KeyEncoding = key,
            ValueEncoding = value,
            SchemaNames = ReadAdjustment(values, "schema.name.adjustment.mode", hasAvro),
            FieldNames = ReadAdjustment(values, "field.name.adjustment.mode", hasAvro),
            Registry = hasAvro ? ReadRegistry(values) : null,
            Topics = given.Contains("topics.regex") || given.Contains("topics.replacement") ? TopicRewrite.Read(values, "topics.") : null,
            Flat = FlatSettings.Read(values),
            Outbox = hasOutbox ? new OutboxSettings(values) : null,
        };
    }

    private static RecordEncoding ReadEncoding(SettingValues values, string key) =>
        values.Choose(
            key,
            ("json", RecordEncoding.Json),
            ("json-with-schema", RecordEncoding.JsonWithSchema),
            ("avro", RecordEncoding.Avro),
            ("string", RecordEncoding.String)
        ) ?? default;

    private static NameAdjustment ReadAdjustment(SettingValues values, string key, bool hasAvro) =>
        values.Choose(key, ("none", NameAdjustment.None), ("avro", NameAdjustment.Avro), ("avro_unicode", NameAdjustment.AvroUnicode))
        ?? (hasAvro ? NameAdjustment.Avro : NameAdjustment.None);

    private static HashSet<ChangeKind> ReadSkipped(SettingValues values) =>
        NamePattern.SplitList(values.Find("skipped.operations")?.ToLowerInvariant()) is var entries && entries is ["none"]
            ? []
            :
            [
                .. entries.Select(entry =>
                    entry switch
                    {
                        "c" => ChangeKind.Insert,
                        "u" => ChangeKind.Update,
                        "d" => ChangeKind.Delete,
                        "t" => ChangeKind.Truncate,
                        _ => throw values.Invalid(
                            "skipped.operations",
                            $"'{entry}' is not an operation; list c, u, d and t, or write none"
                        ),
                    }
                ),
            ];

    private static (string, string)[] ReadStaticFields(SettingValues values) =>
        [
            .. NamePattern
                .SplitList(values.Find("static.fields"))
                .Select(entry =>
                    entry.Split(':', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 } name, var text]
                        ? (name, text)
                        : throw values.Invalid("static.fields", "an entry is not NAME:TEXT; separate the entries with commas")
                ),
        ];

    private static CustomKey[] ReadCustomKeys(SettingValues values)
    {
        const string Key = "message.key.columns";
        return Array.ConvertAll(
            (values.Find(Key) ?? "").Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            entry =>
                entry.Split(':', StringSplitOptions.TrimEntries) is [{ Length: > 0 } tables, var list]
                && NamePattern.SplitList(list) is { Count: > 0 } columns
                    ? new CustomKey(new NamePattern(Key, tables), [.. columns.Select(column => new NamePattern(Key, column))])
                    : throw values.Invalid(Key, $"'{entry}' is not DATABASE.TABLE:COLUMN,COLUMN; separate tables with semicolons")
        );
    }

    private static SchemaRegistryOptions ReadRegistry(SettingValues values)
    {
        var options = new SchemaRegistryOptions
        {
            Url = values.Require("registry.url", "http://localhost:8081"),
            Username = values.Find("registry.username"),
            Password = values.Find("registry.password"),
            TokenProvider = values.Find("registry.token") is { } token ? () => token : null,
            CaFile = values.Find("registry.tls.ca") is { } file ? Path.Combine(values.Directory, file) : null,
        };
        var urls = options.Url.Contains('@')
            ? throw values.Invalid("registry.url", "the URL has credentials; set registry.username and registry.password instead")
            : values.Convert("registry.url", () => RegistryTransport.ParseUrls(options.Url, "the URL is invalid"));
        var (key, problem) = options switch
        {
            { Username: null, Password: not null } => ("registry.password", "the setting needs registry.username"),
            { Username: not null, TokenProvider: not null } => ("registry.token", "remove either this setting or registry.username"),
            { Username: { } user } when user.Contains(':') => ("registry.username", "put the password in registry.password"),
            { TokenProvider: { } get } when get().AsSpan().ContainsAnyExceptInRange('!', '~') => (
                "registry.token",
                "write only the token, without spaces or line breaks"
            ),
            { CaFile: { } path } when !File.Exists(path) => ("registry.tls.ca", $"{path} does not exist"),
            { CaFile: not null } when urls.Any(url => url.Scheme != "https") => ("registry.tls.ca", "a CA needs https:// in registry.url"),
            _ => ("", null),
        };
        return problem is null ? options : throw values.Invalid(key, problem);
    }
}
