using Barnabas.Client.Schemas;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>
/// A client of a schema registry with Confluent's REST API. The package of each format adds methods that create serializers and
/// deserializers. Share one client in an application, and dispose it after its consumers. Thread-safe.
/// </summary>
public sealed class SchemaRegistryClient : IDisposable
{
    private readonly RegistryClient _routes;
    private readonly LookupCache<SchemaTag, SchemaDefinition> _schemas;
    private readonly Action<string> _onWarning;
    private volatile bool _isDisposed;

    /// <summary>Creates a client without credentials, which connects on first use.</summary>
    /// <param name="url">The value of <see cref="SchemaRegistryOptions.Url"/>.</param>
    /// <exception cref="ArgumentException">The URL is invalid.</exception>
    public SchemaRegistryClient(string url)
        : this(new SchemaRegistryOptions { Url = url }) { }

    /// <summary>Creates a client, which connects on first use.</summary>
    /// <param name="options">The options, which are copied.</param>
    /// <exception cref="ArgumentException">An option is invalid, or conflicts with another.</exception>
    /// <exception cref="IOException">The CA file cannot be read.</exception>
    public SchemaRegistryClient(SchemaRegistryOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        IsAbandoned = options.ParseAbandonedIds();
        _onWarning = options.OnWarning ?? (warning => Console.Error.WriteLine($"Barnabas.Client: {warning}"));
        _routes = new RegistryClient(options.CreateTransport(_onWarning));
        MaxCachedSchemas = options.MaxCachedSchemas;
        _schemas = new(MaxCachedSchemas, failureMs: 0, FetchAsync);
    }

    internal int MaxCachedSchemas { get; }

    internal Predicate<SchemaTag> IsAbandoned { get; }

    /// <summary>Returns the schema with an ID, or null if the registry has none. A schema that was found is cached.</summary>
    /// <exception cref="SchemaRegistryException">The registry rejected the request, or is unavailable.</exception>
    public Task<SchemaDefinition?> FindSchemaAsync(int id, CancellationToken cancellationToken = default) =>
        FindSchemaAsync(new SchemaTag(id)).WaitAsync(cancellationToken);

    /// <summary>Returns the schema with a GUID, or null if the registry has none. A schema that was found is cached.</summary>
    /// <exception cref="SchemaRegistryException">The registry rejected the request, or is unavailable.</exception>
    public Task<SchemaDefinition?> FindSchemaAsync(Guid id, CancellationToken cancellationToken = default) =>
        FindSchemaAsync(new SchemaTag(0, id)).WaitAsync(cancellationToken);

    /// <summary>Returns the names of the subjects that are not deleted.</summary>
    /// <exception cref="SchemaRegistryException">The registry rejected the request, or is unavailable.</exception>
    public async Task<IReadOnlyList<string>> ListSubjectsAsync(CancellationToken cancellationToken = default) =>
        await CallAsync("list the subjects", () => _routes.ListSubjectsAsync(false, cancellationToken)).ConfigureAwait(false);

    /// <summary>Returns the latest version of a subject.</summary>
    /// <exception cref="SchemaRegistryException">The subject does not exist (40401), or the registry is unavailable.</exception>
    public Task<SubjectVersion> GetLatestVersionAsync(string subject, CancellationToken cancellationToken = default) =>
        GetVersionAsync(subject, null, cancellationToken);

    /// <summary>Returns a version of a subject, even a soft-deleted one. Versions start at 1.</summary>
    /// <exception cref="SchemaRegistryException">The subject (40401) or the version (40402) does not exist, or the registry is
    /// unavailable.</exception>
    public Task<SubjectVersion> GetVersionAsync(string subject, int version, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        return GetVersionAsync(subject, (int?)version, cancellationToken);
    }

    /// <summary>Adds a schema to a subject, unless the subject already has it, and returns its ID.</summary>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="schema">The schema.</param>
    /// <param name="normalize">Whether the registry ignores differences that have no meaning, such as the order of JSON keys.</param>
    /// <param name="cancellationToken">Stops waiting. The schema may still be registered.</param>
    /// <exception cref="SchemaRegistryException">The schema is incompatible (40901) or invalid (42201), or the registry is
    /// unavailable.</exception>
    public async Task<int> RegisterAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize = false,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(subject);
        var registered = await CallAsync($"register the schema in {subject}", () =>
                _routes.RegisterAsync(subject, schema.ToRequest(), normalize, cancellationToken)
            )
            .ConfigureAwait(false);
        return registered.Id;
    }

    /// <summary>Returns the version of a subject that has a schema, without registering it.</summary>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="schema">The schema.</param>
    /// <param name="normalize">Whether the registry ignores differences that have no meaning, such as the order of JSON keys.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="SchemaRegistryException">The subject does not exist (40401) or lacks the schema (40403), or the registry is
    /// unavailable.</exception>
    public async Task<SubjectVersion> LookUpAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize = false,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(subject);
        var found = await CallAsync($"find the schema in {subject}", () =>
                _routes.LookUpAsync(subject, schema.ToRequest(), normalize, cancellationToken)
            )
            .ConfigureAwait(false);
        return new(subject, found.Version, found.Id, SchemaDefinition.FromResponse(found));
    }

    /// <summary>Closes the connections. A deserializer can then read only the schemas that it has cached.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _routes.Dispose();
    }

    internal Task<SchemaDefinition?> FindSchemaAsync(SchemaTag tag) => _schemas.GetAsync(tag);

    internal void Warn(string message) => ClientOptions.Invoke(_onWarning, message);

    /// <inheritdoc cref="RegistryClient.ListVersionsAsync"/>
    internal Task<int[]> ListVersionsAsync(string subject, bool includesDeleted, CancellationToken cancellationToken) =>
        CallAsync($"list the versions of {subject}", () => _routes.ListVersionsAsync(subject, includesDeleted, cancellationToken));

    /// <inheritdoc cref="RegistryClient.FindDescriptorAsync"/>
    internal Task<string?> FindDescriptorAsync(SchemaTag tag, CancellationToken cancellationToken) =>
        CallAsync($"read the schema with {tag}", () => _routes.FindDescriptorAsync(tag, cancellationToken));

    // A registry may reject a negative ID as a bad request, which a consumer would retry forever.
    private async Task<SchemaDefinition?> FetchAsync(SchemaTag tag) =>
        tag.Id >= 0
        && await CallAsync($"read the schema with {tag}", () => _routes.FindByTagAsync(tag, default)).ConfigureAwait(false) is { } found
            ? SchemaDefinition.FromResponse(found)
            : null;

    private async Task<SubjectVersion> GetVersionAsync(string subject, int? version, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(subject);
        var found = await CallAsync(
                version is null ? $"read the latest version of {subject}" : $"read version {version} of {subject}",
                () => _routes.GetVersionAsync(subject, version, includesDeleted: version is not null, cancellationToken)
            )
            .ConfigureAwait(false);
        return new(subject, found.Version, found.Id, SchemaDefinition.FromResponse(found));
    }

    private async Task<T> CallAsync<T>(string action, Func<Task<T>> call)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (IOException error)
        {
            var rejection = error as RegistryRequestException;

            // The transport's advice names the properties of the command line.
            var reason =
                rejection?.Status == 401
                    ? "authentication failed; check Username and Password, or TokenProvider"
                    : error.Message.Replace("ssl.ca.location", nameof(SchemaRegistryOptions.CaFile), StringComparison.Ordinal);
            throw new SchemaRegistryException(rejection?.Status ?? 0, rejection?.Code ?? 0, $"Cannot {action}: {reason}", error);
        }
    }
}
