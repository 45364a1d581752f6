using System.Globalization;
using System.Text.Json;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Registry.Rules;
using Barnabas.Schemas;
using Barnabas.Schemas.Avro;

namespace Barnabas.Registry.Http;

/// <summary>Serves the GET requests for schemas and subjects. Owned by its request.</summary>
internal sealed class ReadRoutes(SchemaStore store, StoredSchemas stored, RegistryRequest request)
{
    /// <summary>Returns a version with its subject and numbers, in the requested format.</summary>
    /// <remarks>A client that has sent a Protobuf descriptor gets it back, because it may cache the response as a descriptor.</remarks>
    public async Task<Reply> DescribeAsync(SchemaState state, SchemaVersion version, string? descriptor = null)
    {
        var content = descriptor is null ? await FormatAsync(state, version) : version.ReadContent() with { Text = descriptor };
        return Reply.FromFields(json => WriteVersion(json, version, content));
    }

    /// <summary>Names the cluster that stores the schemas.</summary>
    public Reply DescribeCluster() =>
        Reply.FromFields(json =>
        {
            json.WriteStartObject("scope");
            json.WriteStartArray("path");
            json.WriteEndArray();
            json.WriteStartObject("clusters");
            json.WriteString("kafka-cluster", store.ClusterId);
            json.WriteString("schema-registry-cluster", "schema-registry");
            json.WriteEndObject();
            json.WriteEndObject();
        });

    public async Task<Reply> ListSubjectsAsync()
    {
        var (onlyDeleted, includesDeleted, state) = (request.HasFlag("deletedOnly"), request.IncludesDeleted, await store.ReadAsync());
        var subjects = ListReadable(state)
            .Where(subject => state.ListVersions(subject, includesDeleted && !onlyDeleted).Any() != onlyDeleted);
        return Reply.FromItems(request.Page(subjects));
    }

    public async Task<Reply> ListSchemasAsync()
    {
        var (count, includesDeleted, state) = (
            request.HasFlag("latestOnly") ? 1 : int.MaxValue,
            request.IncludesDeleted,
            await store.ReadAsync()
        );
        var versions = ListReadable(state).SelectMany(subject => state.ListVersions(subject, includesDeleted).Take(count).Reverse());
        return Reply.FromItems(request.Page(versions), (json, each) => WriteVersion(json, each, each.ReadContent()));
    }

    public async Task<Reply> ListVersionsAsync(string name)
    {
        var (subject, onlyDeleted) = (request.Authorize(AclOperationCode.Describe, name), request.HasFlag("deletedOnly"));
        var versions = (await store.ReadAsync()).GetVersions(subject, request.IncludesDeleted || onlyDeleted);
        return Reply.FromItems(request.Page(versions.Where(each => each.IsDeleted || !onlyDeleted).Select(each => each.Version).Reverse()));
    }

    public async Task<Reply> GetVersionAsync(string name, string versionText, string? part)
    {
        var (subject, number) = (request.Authorize(AclOperationCode.Describe, name), RegistryRequest.ParseVersion(versionText));
        SchemaState state;
        try
        {
            state = await store.ReadAsync();
        }
        catch (RegistryException) when (part is null && number != Lookups.Latest)
        {
            // A consumer needs the references of a known ID during an outage too.
            if (await store.ReadRecentAsync() is not { } known || known.FindVersion(subject, number) is not { IsDeleted: false })
            {
                throw;
            }

            state = known;
        }

        var version = state.GetVersion(subject, number, request.IncludesDeleted);
        return part switch
        {
            null => await DescribeAsync(state, number == Lookups.Latest ? state.RequireUsableId(version) : version),
            "schema" => Reply.FromText((await FormatAsync(state, version)).Text),
            _ => Reply.FromItems(
                request.Page(
                    state.ListReferrers(subject, version.Version, request.IncludesDeleted).Select(each => each.Id).Distinct().Order()
                )
            ),
        };
    }

    /// <summary>Finds the latest version whose metadata has all requested properties.</summary>
    public async Task<Reply> FindByMetadataAsync(string name)
    {
        var subject = request.Authorize(AclOperationCode.Describe, name);
        var (wanted, state) = (request.GetPairs("key", "value"), await store.ReadAsync());
        var latest = state.GetVersions(subject, request.IncludesDeleted).FirstOrDefault(Matches)
            ?? throw new RegistryException(RegistryError.SchemaNotFound, $"No version of '{subject}' has that metadata.");
        return await DescribeAsync(state, state.RequireUsableId(latest));

        bool Matches(SchemaVersion version) =>
            JsonElement.Parse(version.ReadContent().Metadata ?? "{}").TryGetProperty("properties", out var properties)
            && properties.ValueKind == JsonValueKind.Object
            && wanted.All(pair => properties.TryGetProperty(pair.Key!, out var value) && $"{value}" == pair.Value);
    }

    /// <summary>Finds a schema by its ID or its GUID. Any user may do that, so the response names no subject.</summary>
    public async Task<Reply> GetSchemaAsync(string id, bool isTextOnly)
    {
        var state = await store.ReadRecentAsync();
        var version = (state is null ? null : Find(state, id)) ?? Get(state = await store.ReadAsync(), id);
        if (isTextOnly)
        {
            return Reply.FromText((await FormatAsync(state!, version)).Text);
        }

        Action<Utf8JsonWriter> writeContent = request.Find("format") is null
            ? version.WriteContent
            : (await FormatAsync(state!, version)).WriteFields;
        return Reply.FromFields(json =>
        {
            WriteGuid(json, Guid.TryParse(id, out var requested) ? requested : version.Guid);
            writeContent(json);
        });
    }

    public async Task<Reply> ListUsesAsync(string id, bool hasVersions)
    {
        var state = await store.ReadAsync();
        var uses = state
            .ListById(Get(state, id).Id)
            .Where(each => (request.IncludesDeleted || !each.IsDeleted) && request.Permissions.CanRead(each.Subject));
        return hasVersions
            ? Reply.FromItems(request.Page(uses), WriteKey)
            : Reply.FromItems(request.Page(uses.Select(each => each.Subject).Distinct()));
    }

    private static void WriteKey(Utf8JsonWriter json, SchemaVersion version)
    {
        json.WriteString("subject", version.Subject);
        json.WriteNumber("version", version.Version);
    }

    private void WriteGuid(Utf8JsonWriter json, Guid guid)
    {
        if (!request.RejectsNewFields)
        {
            json.WriteString("guid", guid);
        }
    }

    private void WriteVersion(Utf8JsonWriter json, SchemaVersion version, SchemaContent content)
    {
        WriteKey(json, version);
        json.WriteNumber("id", version.Id);
        WriteGuid(json, version.Guid);
        content.WriteFields(json);
        if (version.IsDeleted && !request.RejectsNewFields)
        {
            json.WriteBoolean("deleted", true);
        }
    }

    private SchemaVersion? Find(SchemaState state, string id)
    {
        // This parameter only selects a context.
        request.GetSubject("subject");
        return int.TryParse(id, CultureInfo.InvariantCulture, out var number) ? state.FindById(number)
            : Guid.TryParse(id, out var guid)
                ? state.ListByGuid(guid).FirstOrDefault(each => each.Guid == guid) ?? ForeignGuids.Find(state.Versions, guid)
            : null;
    }

    private SchemaVersion Get(SchemaState state, string id) =>
        Find(state, id) ?? throw new RegistryException(RegistryError.SchemaNotFound, $"No schema has the ID {id}.");

    private IEnumerable<string> ListReadable(SchemaState state) =>
        state.ListSubjects(request.GetSubject("subjectPrefix")).Where(request.Permissions.CanRead);

    private async ValueTask<SchemaContent> FormatAsync(SchemaState state, SchemaVersion version) =>
        (request.Find("format"), version.ReadContent()) switch
        {
            ("serialized", { Type: SchemaParser.Protobuf } content) => content with
            {
                Text = await store.ParseAsync(_ => stored.Serialize(state, version)),
            },
            ("resolved", { Type: SchemaResolver.AvroType, References: not [] } content) => content with
            {
                Text = await store.ParseAsync(_ => ((AvroSchema)stored.Parse(state, content, isStored: true)).Resolve()),
                References = [],
            },
            var (_, content) => content,
        };
}
