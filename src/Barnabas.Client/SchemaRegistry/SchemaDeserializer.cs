using Barnabas.Client.Serialization;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Client.SchemaRegistry;

/// <summary>Decodes a value that was written with one schema.</summary>
internal delegate T PayloadReader<out T>(TaggedPayload tagged);

/// <summary>
/// Finds the schema of each record, and caches a reader for it. A failure of the registry fails the preparation, which consumers retry.
/// So does a missing schema, because no response distinguishes a bad record from an empty or wrong registry. Thread-safe.
/// </summary>
internal sealed class SchemaDeserializer<T> : IPreparingDeserializer<T?>
{
    private const int FailureCacheMs = 100,
        SubjectNotFound = 40401,
        VersionNotFound = 40402,
        SchemaNotFound = 40403;

    private static readonly Prepared Untagged = new(
        Reject("The bytes do not start with a schema ID, and no header has one. Check the producer's serializer."),
        null
    );

    private readonly SchemaRegistryClient _registry;
    private readonly SchemaFormat _format;
    private readonly Func<SchemaTag, SchemaDefinition, Task<PayloadReader<T?>>> _createReader;
    private readonly LookupCache<SchemaTag, Prepared> _readers;

    /// <summary>Creates a deserializer, without contacting the registry.</summary>
    /// <param name="registry">The registry.</param>
    /// <param name="format">The format that the readers decode.</param>
    /// <param name="createReader">Throws <see cref="InvalidDataException"/> for a schema that can never be used.</param>
    public SchemaDeserializer(
        SchemaRegistryClient registry,
        SchemaFormat format,
        Func<SchemaTag, SchemaDefinition, Task<PayloadReader<T?>>> createReader
    )
    {
        ArgumentNullException.ThrowIfNull(registry);
        _registry = registry;
        _format = format;
        _createReader = createReader;
        _readers = new(registry.MaxCachedSchemas, FailureCacheMs, LoadAsync);
    }

    /// <summary>The type that is read, which is null only for the result of <see cref="CreateNameDeserializer"/>.</summary>
    public required RecordType? RecordType { get; init; }

    /// <summary>Whether null is unreadable, because the default of the type is an ordinary value.</summary>
    public bool RejectsNull { get; init; }

    /// <summary>Returns a deserializer whose result is the record name of a value.</summary>
    public SchemaDeserializer<string> CreateNameDeserializer() =>
        new(_registry, _format, RecordType!.CreateNameReader) { RecordType = null };

    public bool HasSameSource<TOther>(SchemaDeserializer<TOther> other) => _registry == other._registry && _format == other._format;

    public ValueTask<IDeserializer<T?>> PrepareAsync(
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    )
    {
        var header = SchemaTag.FindHeader(context.Headers.Read(), context.IsKey);
        if (!SchemaTag.TryRead(bytes, header, out var tagged))
        {
            return new(Untagged);
        }

        var lookup = _readers.GetAsync(tagged.Tag);
        return lookup is { IsCompletedSuccessfully: true, Result: { } prepared }
            ? new(prepared.WithHeader(header))
            : WaitAsync(lookup, tagged.Tag, header.ToArray(), cancellationToken);
    }

    public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull)
    {
        if (isNull)
        {
            return RejectsNull
                ? throw new FormatException(
                    $"Cannot read null as {typeof(T).Name}. Use {typeof(T).Name}? for keys or values that may be null."
                )
                : default;
        }

        var preparation = PrepareAsync(bytes, default, CancellationToken.None);
        var prepared = preparation.IsCompletedSuccessfully ? preparation.Result : preparation.AsTask().GetAwaiter().GetResult();
        return prepared.Deserialize(bytes, isNull: false);
    }

    private static PayloadReader<T?> Reject(string reason, Exception? cause = null) => _ => throw new InvalidDataException(reason, cause);

    private static async ValueTask<IDeserializer<T?>> WaitAsync(
        Task<Prepared?> lookup,
        SchemaTag tag,
        byte[]? header,
        CancellationToken cancellationToken
    ) =>
        (await lookup.WaitAsync(cancellationToken).ConfigureAwait(false))?.WithHeader(header)
        ?? new Prepared(Reject($"The registry has no schema with {tag}, or lacks its references. Check the producer's registry."), null);

    private async Task<Prepared?> LoadAsync(SchemaTag tag)
    {
        if (await _registry.FindSchemaAsync(tag).ConfigureAwait(false) is not { } schema)
        {
            RequireAbandoned(tag, $"The registry has no schema with {tag}.", null);
            return null;
        }

        try
        {
            return schema.Format == _format
                ? new(await _createReader(tag, schema).ConfigureAwait(false), null)
                : new(Reject($"The schema with {tag} is {schema.Format}, but the deserializer reads {_format}."), null);
        }
        catch (InvalidDataException error)
        {
            return new(Reject($"The schema with {tag} cannot be used: {error.Message}", error), null);
        }
        catch (SchemaRegistryException error) when (error.RegistryCode is SubjectNotFound or VersionNotFound)
        {
            RequireAbandoned(tag, $"The registry lacks a reference of the schema with {tag}. {error.Message}", error);
            return null;
        }
    }

    private void RequireAbandoned(SchemaTag tag, string problem, SchemaRegistryException? cause)
    {
        // Registries assign IDs from 1, and bytes in another format often start with zeros.
        if (tag is not { Guid: null, Id: <= 0 } && !_registry.IsAbandoned(tag))
        {
            throw new SchemaRegistryException(
                404,
                cause?.RegistryCode ?? SchemaNotFound,
                $"{problem} Check the registry's URL, or import the schema. To treat its records as unreadable, add the {tag} to "
                    + $"{nameof(SchemaRegistryOptions.AbandonedSchemaIds)}.",
                cause
            );
        }
    }

    /// <summary>Reads the records that have one schema, and either no tag header or an equal one.</summary>
    private sealed class Prepared(PayloadReader<T?> read, byte[]? header) : IDeserializer<T?>
    {
        // The records of a schema usually have the same header, so keeping the last one avoids an allocation for each record.
        private volatile Prepared? _lastWithHeader;

        public Prepared WithHeader(OptionalBytes other)
        {
            if (!other.HasValue)
            {
                return this;
            }

            return _lastWithHeader is { } last && last.HasHeader(other.Span) ? last : _lastWithHeader = new(read, other.ToArray());
        }

        public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull)
        {
            SchemaTag.TryRead(bytes, header, out var tagged);
            return isNull ? default : read(tagged);
        }

        private bool HasHeader(ReadOnlySpan<byte> other) => other.SequenceEqual(header);
    }
}
