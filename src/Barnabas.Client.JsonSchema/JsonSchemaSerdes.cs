using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Creates JSON serializers and deserializers that use a schema registry. They convert values like
/// <see cref="Serdes.Json{T}(JsonTypeInfo{T})"/>. Stateless.
/// </summary>
/// <remarks>A serde throws a <see cref="JsonException"/> for a value whose property names, types or enumerations break its schema. It does
/// not check other keywords, such as ranges and patterns. See <see cref="SchemaSerdeOptions.ValidateJson"/>.</remarks>
public static class JsonSchemaSerdes
{
    /// <summary>
    /// Registers or finds the schema of a type, and returns a serde that writes its ID. The schema's objects are closed, so a later version
    /// may add a property that is nullable or has a default.
    /// </summary>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="type">The type's metadata, such as <c>MyContext.Default.Order</c>.</param>
    /// <param name="options">The options, or null to register the schema.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="SchemaRegistryException">The registry rejected or lacks the schema, or is unavailable.</exception>
    /// <exception cref="InvalidOperationException">The given or selected schema does not match the type.</exception>
    public static Task<SchemaSerde<T>> CreateJsonSerdeAsync<T>(
        this SchemaRegistryClient registry,
        string subject,
        JsonTypeInfo<T> type,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    ) => CreateAsync(registry, subject, type, null, options, cancellationToken);

    /// <summary>Registers or finds a given schema, and returns a serde that writes its ID.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="type">The type's metadata, such as <c>MyContext.Default.Order</c>.</param>
    /// <param name="schema">A JSON schema that every serialized value satisfies, with its references.</param>
    /// <param name="options">The options, or null to register the schema.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="ArgumentException">The schema has another format.</exception>
    /// <exception cref="SchemaRegistryException">The registry rejected or lacks the schema, or is unavailable.</exception>
    /// <exception cref="InvalidOperationException">The given or selected schema does not match the type.</exception>
    public static Task<SchemaSerde<T>> CreateJsonSerdeAsync<T>(
        this SchemaRegistryClient registry,
        string subject,
        JsonTypeInfo<T> type,
        SchemaDefinition schema,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(schema);
        return schema.Format == SchemaFormat.Json
            ? CreateAsync(registry, subject, type, schema, options, cancellationToken)
            : throw new ArgumentException($"The schema is {schema.Format}. Pass a JSON schema.", nameof(schema));
    }

    /// <summary>
    /// Returns a deserializer for a type. It registers nothing. A record is unreadable if it lacks a <c>required</c> member, or a
    /// constructor parameter that is not nullable and has no default.
    /// </summary>
    /// <param name="registry">The registry.</param>
    /// <param name="type">The type's metadata, such as <c>MyContext.Default.Order</c>.</param>
    public static IPreparingDeserializer<T?> CreateJsonDeserializer<T>(this SchemaRegistryClient registry, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return CreateDeserializer(registry, new JsonSerde<T>(type, ExportedSchema.IsRequiredParameter), typeof(T).Name);
    }

    private static SchemaDeserializer<T> CreateDeserializer<T>(SchemaRegistryClient registry, JsonSerde<T> json, string? title)
    {
        var reader = Task.FromResult<PayloadReader<T?>>(tagged => json.Deserialize(tagged.Payload, isNull: false));
        return new(registry, SchemaFormat.Json, (_, _) => reader) { RecordType = new(title, (_, writer) => CreateNameReader(writer)) };
    }

    private static Task<PayloadReader<string?>> CreateNameReader(SchemaDefinition writer) =>
        SchemaShapeParser.Parse(writer.Text).Title is { } title
            ? Task.FromResult<PayloadReader<string?>>(_ => title)
            : throw new InvalidDataException("It has no title that names its type. Add a title, or select the type by a header.");

    private static async Task<SchemaSerde<T>> CreateAsync<T>(
        SchemaRegistryClient registry,
        string subject,
        JsonTypeInfo<T> type,
        SchemaDefinition? given,
        SchemaSerdeOptions? options,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(type);
        options ??= SchemaSerdeOptions.Default;
        var derivedTitle = SubjectNames.NeedsRecordName(subject) ? typeof(T).Name : null;
        subject = SubjectNames.Resolve(subject, given is null ? derivedTitle : SchemaShapeParser.Parse(given.Text).Title);
        var written = options.ValidateJson ? ExportedSchema.DescribeOutput(type) : null;
        var shape = SchemaShape.Any;
        var (id, selected) = await options
            .ResolveAsync(registry, subject, SchemaFormat.Json, DefineAsync, version => MatchAsync(version.Schema), cancellationToken)
            .ConfigureAwait(false);
        shape = selected ?? shape;

        // A record may omit what the serde's schema makes optional, although the type's constructor has a parameter for it.
        var required = given is null && selected is null ? null : shape.ListRequiredNames();
        var json = new JsonSerde<T>(type, property =>
            options.ValidateJson && ExportedSchema.IsRequiredParameter(property) && required?.Contains(property.Name) != false
        );
        return new(
            id,
            options.ValidateJson ? new CheckedJsonWriter<T>(json, shape, id).Write : (value, output) => json.Serialize(value, output),
            CreateDeserializer(registry, json, shape.Title)
        );

        async Task<SchemaDefinition> DefineAsync()
        {
            var schema = given ?? new(SchemaFormat.Json, ExportedSchema.Create(type, derivedTitle));
            var (matched, difference) = await MatchAsync(schema).ConfigureAwait(false);
            shape = matched
                ?? throw new InvalidOperationException(
                    $"The schema for {subject} does not match {typeof(T)}. {difference} Change the type or the schema."
                );
            if (difference is not null)
            {
                registry.Warn($"The schema for {subject} differs from {typeof(T)}. {difference}");
            }

            return schema;
        }

        async Task<VersionMatch<SchemaShape>> MatchAsync(SchemaDefinition schema)
        {
            if (written is null)
            {
                return new(SchemaShapeParser.Parse(schema.Text));
            }

            var loaded = await SchemaShapeParser.LoadAsync(registry, schema, cancellationToken).ConfigureAwait(false);
            var (difference, isFatal) = TypeComparison.Run(written, loaded);
            return new(isFatal ? null : loaded, difference);
        }
    }
}
