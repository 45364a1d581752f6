using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.Schemas;

/// <summary>
/// The routes that all registries with Confluent's REST API have. A null subject selects the global setting. Thread-safe.
/// </summary>
internal sealed class RegistryClient(RegistryTransport transport) : IDisposable
{
    private static RegistryJson Json => RegistryJson.Default;

    public Task<string[]> ListSubjectsAsync(bool includesDeleted, CancellationToken cancellationToken) =>
        GetAsync($"subjects{Flag("deleted", includesDeleted)}", Json.StringArray, cancellationToken);

    /// <summary>Returns no versions if the subject does not exist.</summary>
    public async Task<int[]> ListVersionsAsync(string subject, bool includesDeleted, CancellationToken cancellationToken) =>
        await FindAsync($"{Versions(subject)}{Flag("deleted", includesDeleted)}", Json.Int32Array, cancellationToken).ConfigureAwait(false)
        ?? [];

    /// <summary>Returns a version, or the latest one for null.</summary>
    public Task<RegistrySchema> GetVersionAsync(string subject, int? version, bool includesDeleted, CancellationToken cancellationToken) =>
        GetAsync(
            $"{Versions(subject)}/{(version is null ? "latest" : $"{version}")}{Flag("deleted", includesDeleted)}",
            Json.RegistrySchema,
            cancellationToken
        );

    public async Task<RegistrySchema?> FindByIdAsync(int id, CancellationToken cancellationToken) =>
        await FindAsync($"schemas/ids/{id}", Json.RegistrySchema, cancellationToken).ConfigureAwait(false) is { } schema
            ? schema with
            {
                Id = id,
            }
            : null;

    /// <summary>Returns the schema of a record, or null.</summary>
    public Task<RegistrySchema?> FindByTagAsync(SchemaTag tag, CancellationToken cancellationToken) =>
        tag.Guid is { } guid
            ? FindAsync($"schemas/guids/{guid}", Json.RegistrySchema, cancellationToken)
            : FindByIdAsync(tag.Id, cancellationToken);

    /// <summary>Returns a Protobuf schema as a file descriptor in Base64, or null.</summary>
    public async Task<string?> FindDescriptorAsync(SchemaTag tag, CancellationToken cancellationToken)
    {
        var path = tag.Guid is { } guid ? $"schemas/guids/{guid}" : $"schemas/ids/{tag.Id}";
        return (await FindAsync($"{path}?format=serialized", Json.RegistrySchema, cancellationToken).ConfigureAwait(false))?.Schema;
    }

    /// <summary>Returns the version of a subject that has a schema.</summary>
    public Task<RegistrySchema> LookUpAsync(string subject, RegistrySchema schema, bool normalizes, CancellationToken cancellationToken) =>
        PostAsync($"subjects{Segment(subject)}{Flag("normalize", normalizes)}", schema, Json.RegistrySchema, cancellationToken);

    /// <summary>Returns the IDs of the schemas that reference a version.</summary>
    public async Task<int[]> ListReferrersAsync(string subject, int version, bool includesDeleted, CancellationToken cancellationToken) =>
        await FindAsync($"{Versions(subject)}/{version}/referencedby{Flag("deleted", includesDeleted)}", Json.Int32Array, cancellationToken)
            .ConfigureAwait(false)
        ?? [];

    public Task<RegisteredId> RegisterAsync(string subject, RegistrySchema schema, bool normalizes, CancellationToken cancellationToken) =>
        PostAsync($"{Versions(subject)}{Flag("normalize", normalizes)}", schema, Json.RegisteredId, cancellationToken);

    /// <summary>Registers a version with its own numbers. If that is forced, Barnabas also stores a text that it cannot parse.</summary>
    public Task<RegisteredId> ImportAsync(RegistrySchema version, bool isForced, CancellationToken cancellationToken) =>
        PostAsync($"{Versions(version.Subject!)}{Flag("force", isForced)}", version, Json.RegisteredId, cancellationToken);

    public Task<CompatibilityResult> CheckAsync(
        string subject,
        RegistrySchema schema,
        bool normalizes,
        CancellationToken cancellationToken
    ) =>
        PostAsync(
            $"compatibility/{Versions(subject)}?verbose=true{(normalizes ? "&normalize=true" : "")}",
            schema,
            Json.CompatibilityResult,
            cancellationToken
        );

    /// <summary>Succeeds also if the version is already deleted, as it is after a lost response.</summary>
    public Task DeleteVersionAsync(string subject, int version, bool isPermanent, CancellationToken cancellationToken) =>
        DeleteAsync($"{Versions(subject)}/{version}{Flag("permanent", isPermanent)}", cancellationToken);

    /// <summary>Returns null if the subject uses the global configuration.</summary>
    public Task<JsonObject?> FindConfigAsync(string? subject, CancellationToken cancellationToken) =>
        FindAsync($"config{Segment(subject)}", Json.JsonObject, cancellationToken);

    /// <summary>Returns null if the subject uses the global mode, or the registry has no modes.</summary>
    public async Task<string?> FindModeAsync(string? subject, CancellationToken cancellationToken) =>
        (await FindAsync($"mode{Segment(subject)}", Json.JsonObject, cancellationToken).ConfigureAwait(false))?["mode"]?.ToString();

    public Task SetLevelAsync(string? subject, string level, CancellationToken cancellationToken) =>
        PutAsync($"config{Segment(subject)}", new() { ["compatibility"] = level }, cancellationToken);

    public Task SetFlagAsync(string? subject, string name, bool value, CancellationToken cancellationToken) =>
        PutAsync($"config{Segment(subject)}", new() { [name] = value }, cancellationToken);

    public Task SetModeAsync(string? subject, string mode, bool isForced, CancellationToken cancellationToken) =>
        PutAsync($"mode{Segment(subject)}{Flag("force", isForced)}", new() { ["mode"] = mode }, cancellationToken);

    /// <summary>Sets the global mode IMPORT. Barnabas also reserves the source's IDs, and a gap for its deleted or hidden ones.</summary>
    public Task BeginImportAsync(int highestId, CancellationToken cancellationToken) =>
        PutAsync($"mode?force=true&skipIdsAfter={highestId}", new() { ["mode"] = "IMPORT" }, cancellationToken);

    public Task ResetConfigAsync(string? subject, CancellationToken cancellationToken) =>
        DeleteAsync($"config{Segment(subject)}", cancellationToken);

    public Task ResetModeAsync(string? subject, CancellationToken cancellationToken) =>
        DeleteAsync($"mode{Segment(subject)}", cancellationToken);

    public void Dispose() => transport.Dispose();

    private static string Flag(string name, bool isSet) => isSet ? $"?{name}=true" : "";

    private static string Versions(string subject) => $"subjects{Segment(subject)}/versions";

    // The rejected names would select another route, such as that of the global setting.
    private static string Segment(string? subject) =>
        subject switch
        {
            null => "",
            "" or "." or ".." => throw new ArgumentException($"'{subject}' is not a subject; use a name such as orders-value"),
            _ => $"/{Uri.EscapeDataString(subject)}",
        };

    private Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        transport.SendAsync(HttpMethod.Get, path, null, type, cancellationToken);

    private Task<JsonObject> PutAsync(string path, JsonObject body, CancellationToken cancellationToken) =>
        transport.SendAsync(HttpMethod.Put, path, body.ToJsonString(), Json.JsonObject, cancellationToken);

    private Task<T> PostAsync<T>(string path, RegistrySchema schema, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        transport.SendAsync(
            HttpMethod.Post,
            path,
            JsonSerializer.Serialize(schema with { Subject = null, Deleted = false }, Json.RegistrySchema),
            type,
            cancellationToken
        );

    // The plain code 404 means an unknown path. That indicates a wrong URL, except that some registries have no modes.
    private async Task<T?> FindAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await GetAsync(path, type, cancellationToken).ConfigureAwait(false);
        }
        catch (RegistryRequestException e) when (e.IsMissing || (e.Status == 404 && path.StartsWith("mode", StringComparison.Ordinal)))
        {
            return null;
        }
    }

    private async Task DeleteAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            await transport.SendAsync(HttpMethod.Delete, path, null, Json.JsonElement, cancellationToken).ConfigureAwait(false);
        }
        catch (RegistryRequestException e) when (e.IsMissing)
        {
            // The requested state already exists.
        }
    }
}
