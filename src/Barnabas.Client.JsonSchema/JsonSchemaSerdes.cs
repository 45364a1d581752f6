using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Creates JSON serializers and deserializers that use a schema registry. They convert values like
/// <see cref="Serdes.Json{T}(JsonTypeInfo{T})"/>. Stateless.
/// </summary>
/// <remarks>A serde throws a <see cref="JsonException"/> for a value whose property names, types or enumerations break a given or selected
/// schema. If the schema is derived from the type, the serde warns once and writes the value. It does not check other keywords, such as
/// ranges and patterns. See <see cref="SchemaSerdeOptions.ValidateJson"/>.</remarks>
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
    /// Returns a deserializer for a type. It registers nothing. A record is unreadable if it lacks a <c>required</c> member. It is also
    /// unreadable if it lacks a constructor parameter that is not nullable and has no default, unless the writer's schema declares it.
    /// </summary>
    /// <param name="registry">The registry.</param>
    /// <param name="type">The type's metadata, such as <c>MyContext.Default.Order</c>.</param>
    public static IPreparingDeserializer<T?> CreateJsonDeserializer<T>(this SchemaRegistryClient registry, JsonTypeInfo<T> type) =>
        registry.CreateJsonDeserializer(type, validateJson: true);

    /// <summary>Returns a deserializer for a type, with or without the check for absent properties. It registers nothing.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="type">The type's metadata, such as <c>MyContext.Default.Order</c>.</param>
    /// <param name="validateJson">False to read an absent constructor parameter as zero or null.</param>
    public static IPreparingDeserializer<T?> CreateJsonDeserializer<T>(
        this SchemaRegistryClient registry,
        JsonTypeInfo<T> type,
        bool validateJson
    )
    {
        ArgumentNullException.ThrowIfNull(type);
        return CreateDeserializer(registry, type, validateJson ? SchemaShape.Any : null, TypeNames.Get(typeof(T)));
    }

    /// <summary>Returns a deserializer that checks for absent properties, unless the reader's schema is null.</summary>
    private static SchemaDeserializer<T> CreateDeserializer<T>(
        SchemaRegistryClient registry,
        JsonTypeInfo<T> type,
        SchemaShape? reader,
        string? title
    )
    {
        var json = new JsonSerde<T>(type);
        return new(registry, SchemaFormat.Json, CreateReaderAsync) { RecordType = new(title, (_, writer) => CreateNameReader(writer)) };

        async Task<PayloadReader<T?>> CreateReaderAsync(SchemaTag tag, SchemaDefinition writer)
        {
            var check = reader is null
                ? null
                : PresenceCheckBuilder.Build(type, json.IgnoresCase, reader, await LoadWriterAsync(registry, writer).ConfigureAwait(false));
            return tagged =>
            {
                var value = json.Deserialize(tagged.Payload, isNull: false);
                return check?.FindMissing(tagged.Payload) is { } path
                    ? throw new JsonException(
                        $"The record lacks the property {path}, which {typeof(T)} needs and the schema with {tag} does not declare. Check "
                            + $"the record's type, give the property a default, or turn off {nameof(SchemaSerdeOptions.ValidateJson)}."
                    )
                    : value;
            };
        }
    }

    // Consumers retry a failed preparation forever, so a schema that cannot be parsed must count as unknown.
    private static async Task<SchemaShape> LoadWriterAsync(SchemaRegistryClient registry, SchemaDefinition writer)
    {
        try
        {
            return await SchemaShapeParser.LoadAsync(registry, writer, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception error) when (error is InsufficientExecutionStackException or InvalidOperationException or ArgumentException)
        {
            return SchemaShape.Unknown;
        }
    }

    private static Task<PayloadReader<string?>> CreateNameReader(SchemaDefinition writer) =>
        SchemaShapeParser.Parse(writer.Text).Title is { } title
            ? Task.FromResult<PayloadReader<string?>>(_ => title)
            : throw new InvalidDataException("It has no title that names its type. Add a title, or select the type by a header.");

    private static bool IsDerived<T>(string schema, JsonTypeInfo<T> type, string? title) =>
        JsonNode.DeepEquals(SchemaShapeParser.ParseJson(schema), SchemaShapeParser.ParseJson(ExportedSchema.Create(type, title)));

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
        var derivedTitle = SubjectNames.NeedsRecordName(subject) ? TypeNames.Get(typeof(T)) : null;
        subject = SubjectNames.Resolve(subject, given is null ? derivedTitle : SchemaShapeParser.Parse(given.Text).Title);
        var written = options.ValidateJson ? ExportedSchema.DescribeOutput(type) : null;
        var shape = SchemaShape.Any;
        List<SchemaShape> derivedVersions = [];
        var (id, selected) = await options
            .ResolveAsync(registry, subject, SchemaFormat.Json, DefineAsync, version => MatchAsync(version.Schema), cancellationToken)
            .ConfigureAwait(false);
        shape = selected ?? shape;

        var isDerived = given is null && (selected is null || derivedVersions.Contains(selected));
        var json = new JsonSerde<T>(type);
        var warnings = 0;
        return options.ValidateJson
            ? new(
                id,
                new CheckedJsonWriter<T>(json, shape, isDerived ? WarnOnce : Reject).Write,
                CreateDeserializer(registry, type, isDerived ? SchemaShape.Any : shape, shape.Title)
            )
            : new(id, (value, output) => json.Serialize(value, output), CreateDeserializer(registry, type, null, shape.Title));

        // The exporter describes some correct values wrongly, and changing its text would change the registered schema.
        void WarnOnce(string violation)
        {
            if (Interlocked.Exchange(ref warnings, 1) == 0)
            {
                registry.Warn(
                    $"A value of {typeof(T)} does not fit its derived schema with ID {id}: {violation}. The serde writes such values "
                        + "without further warnings, but a validating reader rejects them. Change the value, or pass a schema."
                );
            }
        }

        void Reject(string violation) =>
            throw new JsonException(
                $"The {typeof(T).Name} does not fit the schema with ID {id}: {violation}. Change the value or the schema, or turn off "
                    + $"{nameof(SchemaSerdeOptions.ValidateJson)}."
            );

        async Task<SchemaDefinition> DefineAsync()
        {
            if (given is not { } schema)
            {
                var text = ExportedSchema.Create(type, derivedTitle);
                shape = SchemaShapeParser.Parse(text);
                return new(SchemaFormat.Json, text);
            }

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
            if (given is null && IsDerived(schema.Text, type, derivedTitle))
            {
                derivedVersions.Add(loaded);
            }

            var (difference, isFatal) = TypeComparison.Run(written, loaded);
            return new(isFatal ? null : loaded, difference);
        }
    }
}
