using System.Text.Json;
using System.Text.Json.Nodes;
using Barnabas.Client;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Schemas;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>
/// Obtains the IDs of Avro schemas. An encoder cannot wait, so it gets a placeholder for a new schema, and encodes the change again after
/// the registration. Owned by a session's gate.
/// </summary>
internal sealed class SchemaRegistrar(SchemaRegistryOptions options, Admin admin, SchemaLedger ledger, Action<string> warn) : IDisposable
{
    private const int MaxCachedCharacters = 16 << 20;
    private const int InvalidSchema = 42201;

    // Each level of an outbox payload takes up to four levels of its schema.
    private static readonly JsonDocumentOptions Parsing = new() { MaxDepth = 300 };

    private readonly Dictionary<(string Topic, bool IsKey, string Text), int> _ids = [];
    private readonly HashSet<(string Topic, RecordSchema Schema)> _pending = [];
    private readonly HashSet<string> _verified = [];
    private long _cachedCharacters;
    private RegistryClient? _client;

    /// <summary>True if the records that were encoded last have a placeholder, and must not be sent.</summary>
    public bool HasPending => _pending.Count > 0;

    // Creating the client reads the CA file, whose failure is reported like that of a request.
    private RegistryClient Client => _client ??= CreateClient();

    public int GetId(TopicLayout topic, RecordSchema schema)
    {
        if (!ReferenceEquals(schema.Registration.Topic, topic))
        {
            if (!_ids.TryGetValue((topic.Name, schema.IsKey, schema.AvroText), out var id))
            {
                _pending.Add((topic.Name, schema));
                return 0;
            }

            schema.Registration = (topic, id);
        }

        return schema.Registration.Id;
    }

    /// <summary>Returns false for a truncation whose columns neither the source nor the registry knows.</summary>
    /// <exception cref="ConnectException">The registry has rejected a schema.</exception>
    /// <exception cref="SourceUnavailableException">The registry is unavailable.</exception>
    public async Task<bool> RegisterPendingAsync(CancellationToken cancellationToken)
    {
        if (_cachedCharacters > MaxCachedCharacters)
        {
            _ids.Clear();
            _cachedCharacters = 0;
        }

        var pending = _pending.ToList();
        _pending.Clear();
        foreach (var (topic, schema) in pending)
        {
            var subject = GetSubject(topic, schema.IsKey);
            if (await CallAsync(subject, () => RegisterAsync(subject, schema, cancellationToken)) is not { } id)
            {
                return false;
            }

            if (!schema.LacksColumns)
            {
                ledger.Record(subject, schema.AvroText, id);
            }

            _ids[(topic, schema.IsKey, schema.AvroText)] = id;
            _cachedCharacters += schema.AvroText.Length;
        }

        return true;
    }

    /// <summary>Reports what a registration would report about validity and compatibility, and changes nothing.</summary>
    /// <inheritdoc cref="RegisterPendingAsync" path="/exception"/>
    public async Task CheckAsync(string topic, RecordSchema schema, CancellationToken cancellationToken)
    {
        var (subject, request) = (GetSubject(topic, schema.IsKey), new RegistrySchema(schema.AvroText));
        if (await CallAsync(subject, () => FindInheritedIdAsync(subject, schema, cancellationToken)) is not null)
        {
            return;
        }

        if (await CallAsync(subject, () => FindLatestAsync(subject, cancellationToken)) is not { } latest)
        {
            await CallAsync(subject, () => CheckFirstVersionAsync(subject, request, cancellationToken));
            return;
        }

        if (IsSame(latest, request))
        {
            return;
        }

        var result = await CallAsync(subject, () => Client.CheckAsync(subject, request, normalizes: false, cancellationToken));
        if (!result.IsCompatible)
        {
            throw CreateIncompatibleError(subject, string.Join("; ", result.Messages ?? []) + DescribeRenaming(latest, schema));
        }

        WarnOfNewKey(subject, schema, latest);
    }

    /// <summary>Returns the Avro schema of an existing record, or null if the topic's subject has none with that ID.</summary>
    /// <inheritdoc cref="RegisterPendingAsync" path="/exception"/>
    public async Task<string?> FindTextAsync(string topic, bool isKey, int id, CancellationToken cancellationToken)
    {
        var subject = GetSubject(topic, isKey);
        var version = await CallAsync(subject, () => FindVersionAsync(subject, id, cancellationToken));
        return Parse(version) is null ? null : version!.Schema;
    }

    /// <summary>Verifies the URL and the credentials.</summary>
    /// <inheritdoc cref="RegisterPendingAsync" path="/exception"/>
    public Task ProbeAsync(CancellationToken cancellationToken) =>
        CallAsync("list", () => Client.ListSubjectsAsync(includesDeleted: false, cancellationToken));

    public void Dispose() => _client?.Dispose();

    private static string GetSubject(string topic, bool isKey) => $"{topic}-{(isKey ? "key" : "value")}";

    private static ConnectException CreateIncompatibleError(string subject, string reason) =>
        new(
            $"The table's schema is incompatible with the subject {subject}: {reason.TrimEnd('.')}. When the consumers can read it, allow "
                + $"it with 'barnabas schema config {subject} --level NONE', and start the capture."
        );

    private static async Task<T> CallAsync<T>(string subject, Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (RegistryRequestException rejection) when (rejection.Status is not (408 or 429))
        {
            var reason = rejection switch
            {
                { Status: 409 } => throw CreateIncompatibleError(subject, rejection.Message),
                { Status: 401 } => "authentication failed. Correct registry.username and registry.password, or registry.token",
                { Status: 403 } => $"{rejection.Message}. Allow the registry's user to describe and write the topic",
                { Status: 404 } => $"{rejection.Message}. Correct registry.url",
                { Code: InvalidSchema } => $"{rejection.Message.TrimEnd('.')}. For a column's name, set field.name.adjustment.mode=avro. "
                    + "For a namespace, set schema.name.adjustment.mode=avro, which gives the keys other schema IDs",
                _ => rejection.Message,
            };
            throw new ConnectException($"The schema registry rejected a request for the subject {subject}: {reason}.", rejection);
        }
        catch (IOException failure)
        {
            var reason = failure.Message.ReplaceLineEndings("").Replace("ssl.ca.location", "registry.tls.ca", StringComparison.Ordinal);
            throw new SourceUnavailableException($"The schema registry of registry.url is unavailable: {reason}", failure);
        }
        catch (ArgumentException invalid)
        {
            throw new ConnectException($"The registry.* settings are invalid: {invalid.Message}", invalid);
        }
    }

    private static JsonNode? Parse(RegistrySchema? schema)
    {
        try
        {
            return schema is { SchemaType: null or "AVRO" } ? JsonNode.Parse(schema.Schema, null, Parsing) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // A registry can assign another ID if only the order of the properties differs. The ID is part of a key, and so selects its partition.
    private static bool IsSame(RegistrySchema latest, RegistrySchema request) =>
        Parse(latest) is { } parsed && JsonNode.DeepEquals(parsed, Parse(request));

    private static string DescribeRenaming(RegistrySchema latest, RecordSchema schema)
    {
        static string GetNamespace(RegistrySchema version) => $"{(Parse(version) as JsonObject)?["namespace"]}";
        var (existing, written) = (GetNamespace(latest), GetNamespace(new RegistrySchema(schema.AvroText)));
        return existing == written ? "" : $" (the namespace {existing} becomes {written}; check name and schema.name.adjustment.mode)";
    }

    private RegistryClient CreateClient()
    {
        var transport = options.CreateTransport(warn);
        transport.Check = RegistryIdentity.WarnIfForeign(token => RegistryIdentity.FindClusterIdAsync(admin, token), warn);
        return new RegistryClient(transport);
    }

    private async Task<CompatibilityResult?> CheckFirstVersionAsync(
        string subject,
        RegistrySchema request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await Client.CheckAsync(subject, request, normalizes: false, cancellationToken);
        }
        catch (RegistryRequestException rejection) when (rejection.Code != InvalidSchema)
        {
            // Another registry may check schemas only for an existing subject.
            return null;
        }
    }

    // The existing keys need not have the subject's latest version.
    private async Task<int?> FindInheritedIdAsync(string subject, RecordSchema schema, CancellationToken cancellationToken)
    {
        if (schema.Inherited is not { Id: { } id, Text: var text })
        {
            return null;
        }

        if (await FindVersionAsync(subject, id, cancellationToken) is { } version && IsSame(version, new RegistrySchema(text)))
        {
            return id;
        }

        if (ledger.FindId(subject) is null)
        {
            warn($"The subject {subject} lacks the schema ID {id} of the existing keys, so rows can move to other partitions.");
        }

        return null;
    }

    private async Task<int?> RegisterAsync(string subject, RecordSchema schema, CancellationToken cancellationToken)
    {
        if (await FindInheritedIdAsync(subject, schema, cancellationToken) is { } inherited)
        {
            return inherited;
        }

        var latest = await FindLatestAsync(subject, cancellationToken);
        var request = new RegistrySchema(schema.AvroText);
        if (schema.LacksColumns)
        {
            // An envelope without columns would become the latest version, with which the table's next schema is incompatible.
            if (
                (Parse(latest) as JsonObject)?["fields"] is not JsonArray fields
                || fields is not [JsonObject before, JsonObject after, ..]
                || !IsNullableImage(before, "before")
                || !IsNullableImage(after, "after")
            )
            {
                return null;
            }

            var envelope = Parse(request)!;
            (envelope["fields"]![0], envelope["fields"]![1]) = (before.DeepClone(), after.DeepClone());
            request = new RegistrySchema(envelope.ToJsonString());
        }

        if (latest is not null && IsSame(latest, request))
        {
            return latest.Id;
        }

        var registered = await Client.RegisterAsync(subject, request, normalizes: false, cancellationToken);
        if (latest is not null && latest.Id != registered.Id)
        {
            WarnOfNewKey(subject, schema, latest);
        }

        return registered.Id;

        static bool IsNullableImage(JsonObject field, string name) =>
            $"{field["name"]}" == name && field["type"] is JsonArray and [var first, _] && $"{first}" == "null";
    }

    private void WarnOfNewKey(string subject, RecordSchema schema, RegistrySchema latest)
    {
        if (schema.IsKey)
        {
            warn(
                $"The key's schema differs from the latest version of {subject}{DescribeRenaming(latest, schema)}. Its ID is part of "
                    + "each key, so the records of a row can move to another partition, and compaction keeps the earlier ones."
            );
        }
    }

    // In another registry, the ID is missing or belongs to other subjects. Deleted versions count, because they remain readable.
    private async Task<RegistrySchema?> FindVersionAsync(string subject, int id, CancellationToken cancellationToken)
    {
        foreach (var version in (await Client.ListVersionsAsync(subject, includesDeleted: true, cancellationToken)).OrderDescending())
        {
            if (await Client.GetVersionAsync(subject, version, includesDeleted: true, cancellationToken) is var found && found.Id == id)
            {
                return found;
            }
        }

        return null;
    }

    /// <exception cref="ConnectException">The registry lacks a schema that the capture has used.</exception>
    private async Task<RegistrySchema?> FindLatestAsync(string subject, CancellationToken cancellationToken)
    {
        if (_verified.Add(subject) && ledger.FindId(subject) is { } id && await FindVersionAsync(subject, id, cancellationToken) is null)
        {
            throw SchemaLedger.CreateLossError(subject, id);
        }

        try
        {
            return await Client.GetVersionAsync(subject, null, includesDeleted: false, cancellationToken);
        }
        catch (RegistryRequestException rejection) when (rejection.IsMissing)
        {
            return null;
        }
    }
}
