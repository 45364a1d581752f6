using System.Buffers;
using Avro;
using Avro.Generic;
using Avro.Specific;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.Avro;

/// <summary>Creates Avro serializers and deserializers that use a schema registry. Stateless.</summary>
/// <remarks>A record is unreadable if it is nested more than 256 levels deep, or has more than 65,536 values plus 8 for each
/// byte.</remarks>
public static class AvroSerdes
{
    /// <summary>Registers or finds the schema of a generated class, and returns a serde that writes its ID.</summary>
    /// <typeparam name="T">A class that <c>avrogen</c> generated.</typeparam>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="options">The options, or null to register the schema.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="SchemaRegistryException">The registry rejected or lacks the schema, or is unavailable.</exception>
    /// <exception cref="InvalidOperationException">A registered version was selected, but neither it nor a branch of its union has the
    /// same names and encoding as the schema.</exception>
    /// <exception cref="InvalidDataException">A registered version was selected, but Apache.Avro cannot parse it.</exception>
    /// <exception cref="ArgumentException">The options conflict, or Apache.Avro has changed a default. See
    /// <see cref="AvroSchemas"/>.</exception>
    public static async Task<SchemaSerde<T>> CreateAvroSerdeAsync<T>(
        this SchemaRegistryClient registry,
        string subject,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    )
        where T : class, ISpecificRecord, new()
    {
        var schema = new T().Schema;
        var (id, write) = await ResolveAsync<T>(registry, subject, schema, options, cancellationToken).ConfigureAwait(false);
        return new(id, write, registry.CreateAvroDeserializer<T>());
    }

    /// <summary>Registers or finds a schema, and returns a serde that writes generic records with it and resolves others to it.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="schema">The schema of the records.</param>
    /// <param name="options">The options, or null to register the schema.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <inheritdoc cref="CreateAvroSerdeAsync{T}" path="/exception"/>
    public static async Task<SchemaSerde<GenericRecord>> CreateAvroSerdeAsync(
        this SchemaRegistryClient registry,
        string subject,
        RecordSchema schema,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(schema);
        var (id, write) = await ResolveAsync<GenericRecord>(registry, subject, schema, options, cancellationToken).ConfigureAwait(false);
        return new(id, write, registry.CreateAvroDeserializer(schema));
    }

    /// <summary>Registers or finds the schema of a primitive type, and returns a serde that writes its ID. Keys often have one.</summary>
    /// <typeparam name="T"><c>string</c>, <c>int</c>, <c>long</c>, <c>float</c>, <c>double</c>, <c>bool</c> or <c>byte[]</c>. Only a
    /// nullable type reads a null key or a tombstone.</typeparam>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-key</c>.</param>
    /// <param name="options">The options, or null to register the schema.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="NotSupportedException">The type is not one of these.</exception>
    /// <exception cref="SchemaRegistryException">The registry rejected or lacks the schema, or is unavailable.</exception>
    /// <exception cref="InvalidOperationException">A registered version was selected, but it has another type.</exception>
    public static async Task<SchemaSerde<T>> CreateAvroPrimitiveSerdeAsync<T>(
        this SchemaRegistryClient registry,
        string subject,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        var schema = AvroPrimitive<T>.CreateSchema();
        var (id, write) = await ResolveAsync<T>(registry, subject, schema, options, cancellationToken).ConfigureAwait(false);
        return new(id, write, registry.CreateAvroPrimitiveDeserializer<T>());
    }

    /// <summary>Returns a deserializer for a primitive type, to which it promotes the writer's type. It registers nothing.</summary>
    /// <typeparam name="T">A type that <see cref="CreateAvroPrimitiveSerdeAsync"/> supports.</typeparam>
    /// <param name="registry">The registry.</param>
    /// <exception cref="NotSupportedException">The type is not primitive.</exception>
    public static IPreparingDeserializer<T?> CreateAvroPrimitiveDeserializer<T>(this SchemaRegistryClient registry)
    {
        var schema = AvroPrimitive<T>.CreateSchema();
        return CreateDeserializer<T>(registry, schema, writer => AvroPrimitive<T>.CreateReader(writer, schema));
    }

    /// <summary>Returns a deserializer that resolves each record to a generated class. It registers nothing.</summary>
    /// <typeparam name="T">A class that <c>avrogen</c> generated.</typeparam>
    /// <param name="registry">The registry.</param>
    /// <exception cref="ArgumentException">Apache.Avro has changed a default. See <see cref="AvroSchemas"/>.</exception>
    public static IPreparingDeserializer<T?> CreateAvroDeserializer<T>(this SchemaRegistryClient registry)
        where T : class, ISpecificRecord, new()
    {
        var schema = new T().Schema;
        AvroSchemas.RequireOriginalDefaults(schema);
        return CreateDeserializer<T>(registry, schema, writer => new AvroReader<T>(writer, schema, () => new T()).Read);
    }

    /// <summary>Returns a deserializer for generic records. It registers nothing.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="readerSchema">The schema to which every record is resolved, or null to keep the writer's schema.</param>
    /// <exception cref="ArgumentException">Apache.Avro has changed a default. See <see cref="AvroSchemas"/>.</exception>
    public static IPreparingDeserializer<GenericRecord?> CreateAvroDeserializer(
        this SchemaRegistryClient registry,
        RecordSchema? readerSchema = null
    )
    {
        AvroSchemas.RequireOriginalDefaults(readerSchema);
        return CreateDeserializer<GenericRecord>(registry, readerSchema, writer =>
            new AvroReader<GenericRecord>(writer, readerSchema ?? writer, null).Read
        );
    }

    /// <summary>Returns the latest version of a subject, with its references resolved, for building generic records.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="SchemaRegistryException">The subject does not exist, or the registry is unavailable.</exception>
    /// <exception cref="InvalidDataException">The version is not Avro, or Apache.Avro cannot parse it.</exception>
    public static async Task<Schema> GetLatestAvroSchemaAsync(
        this SchemaRegistryClient registry,
        string subject,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(registry);
        var latest = await registry.GetLatestVersionAsync(subject, cancellationToken).ConfigureAwait(false);
        return await AvroSchemaLoader.LoadAsync(registry, latest.Schema, cancellationToken).ConfigureAwait(false);
    }

    private static SchemaDeserializer<T> CreateDeserializer<T>(
        SchemaRegistryClient registry,
        Schema? reader,
        Func<Schema, PayloadReader<T?>> createReader
    )
    {
        var name = reader?.Fullname;
        return new(registry, SchemaFormat.Avro, async (_, writer) => createReader(await LoadAsync(writer).ConfigureAwait(false)))
        {
            RejectsNull = default(T) is not null,
            RecordType = new(
                name,
                async (_, writer) => CreateNameReader(await LoadAsync(writer).ConfigureAwait(false)),
                value => value is not GenericRecord record || record.Schema.Fullname == name
            ),
        };

        Task<Schema> LoadAsync(SchemaDefinition writer) => AvroSchemaLoader.LoadAsync(registry, writer, CancellationToken.None);
    }

    private static PayloadReader<string?> CreateNameReader(Schema writer)
    {
        var union = writer as UnionSchema;
        string[] names = [.. (union?.Schemas ?? [writer]).Select(each => AvroUnits.GetBase(each).Fullname)];
        return tagged => names[union is null ? 0 : AvroPayloadCheck.ReadBranch(union, tagged.Payload)];
    }

    // The library's parsing form omits logical types, and also the size of a fixed type that has one.
    private static bool HaveSameEncoding(Schema first, Schema second, HashSet<string> visited) =>
        (first, second) switch
        {
            _ when !AvroUnits.AreEqualOrAbsent(first, second) => false,
            (LogicalSchema, _) or (_, LogicalSchema) => HaveSameEncoding(AvroUnits.GetBase(first), AvroUnits.GetBase(second), visited),
            _ when first.Tag != second.Tag || first.Fullname != second.Fullname => false,
            (RecordSchema a, RecordSchema b) => !visited.Add(a.Fullname)
                || AllMatch(a.Fields, b.Fields, (x, y) => x.Name == y.Name && HaveSameEncoding(x.Schema, y.Schema, visited)),
            (UnionSchema a, UnionSchema b) => AllMatch(a.Schemas, b.Schemas, (x, y) => HaveSameEncoding(x, y, visited)),
            (ArraySchema a, ArraySchema b) => HaveSameEncoding(a.ItemSchema, b.ItemSchema, visited),
            (MapSchema a, MapSchema b) => HaveSameEncoding(a.ValueSchema, b.ValueSchema, visited),
            (EnumSchema a, EnumSchema b) => a.Symbols.SequenceEqual(b.Symbols),
            (FixedSchema a, FixedSchema b) => a.Size == b.Size,
            _ => true,
        };

    private static bool AllMatch<T>(IList<T> first, IList<T> second, Func<T, T, bool> match) =>
        first.Count == second.Count && first.Zip(second).All(pair => match(pair.First, pair.Second));

    private static async Task<(int Id, Action<T, IBufferWriter<byte>> Write)> ResolveAsync<T>(
        SchemaRegistryClient registry,
        string subject,
        Schema schema,
        SchemaSerdeOptions? options,
        CancellationToken cancellationToken
    )
    {
        AvroSchemas.RequireOriginalDefaults(schema);
        subject = SubjectNames.Resolve(subject, (schema as NamedSchema)?.Fullname);
        var (id, write) = await (options ?? SchemaSerdeOptions.Default)
            .ResolveAsync(registry, subject, SchemaFormat.Avro, Define, MatchAsync, cancellationToken)
            .ConfigureAwait(false);
        return (id, write ?? CreateWriter(null));

        Task<SchemaDefinition> Define() => AvroSchemas.DefineAsync(registry, schema, cancellationToken);

        Action<T, IBufferWriter<byte>> CreateWriter(int? branch) =>
            schema is PrimitiveSchema ? AvroPrimitive<T>.CreateWriter(schema, branch) : new AvroWriter<T>(schema, branch).Write;

        // Avro data has no field names, so a reader would misread bytes that another schema produced.
        async Task<VersionMatch<Action<T, IBufferWriter<byte>>>> MatchAsync(SubjectVersion version)
        {
            var registered = await AvroSchemaLoader.LoadAsync(registry, version.Schema, cancellationToken).ConfigureAwait(false);
            var union = registered as UnionSchema;
            var branch = (union?.Schemas ?? [registered]).ToList().FindIndex(each => HaveSameEncoding(each, schema, []));
            return branch >= 0
                ? new(CreateWriter(union is null ? null : branch))
                : new(null, $"It has other names, fields or types than {schema.Fullname}.");
        }
    }
}
