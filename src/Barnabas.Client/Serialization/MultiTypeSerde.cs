using System.Buffers;
using System.Text;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Serialization;

/// <summary>
/// Writes and reads several types in one topic, each with its own serde. Start with <see cref="Serdes.ByHeader{TBase}"/> or
/// <see cref="Serdes.BySchema{TBase}"/>, and add the types. Null is a null key or a tombstone. Immutable.
/// </summary>
/// <remarks>A value is written by the first serde that was added for its exact class. A record of any other type than the added ones is
/// unreadable.</remarks>
/// <typeparam name="TBase">A common base class or interface of the types, or <see cref="object"/>.</typeparam>
public sealed class MultiTypeSerde<TBase> : ISerde<TBase?>, IContextualSerializer<TBase?>, IPreparingDeserializer<TBase?>
    where TBase : class
{
    private readonly string? _header;
    private readonly byte[] _headerUtf8;
    private readonly Member[] _members;
    private readonly Dictionary<string, Member> _byName;
    private readonly SchemaDeserializer<string>? _recordNames;

    internal MultiTypeSerde(string? header)
        : this(header, [], null) { }

    private MultiTypeSerde(string? header, Member[] members, SchemaDeserializer<string>? recordNames)
    {
        _header = header;
        _headerUtf8 = Encoding.UTF8.GetBytes(header ?? "");
        _members = members;
        _byName = members.ToDictionary(each => each.Name);
        _recordNames = recordNames;
    }

    /// <summary>
    /// Returns a serde that also has a type, under its default name. With a header, that is the name of the class without its namespace,
    /// such as <c>EnvelopeOfOrder</c> for a generic class. Otherwise, it is the full name of the Avro record or the Protobuf message, or
    /// the title of the JSON schema.
    /// </summary>
    /// <inheritdoc cref="Add{T}(string, IDeserializer{T})"/>
    public MultiTypeSerde<TBase> Add<T>(IDeserializer<T?> serde)
        where T : class, TBase
    {
        ArgumentNullException.ThrowIfNull(serde);
        var name = _header is null ? RequireSchema(serde).RecordType!.Name : TypeNames.Get(typeof(T));
        return name is not null
            ? Add(name, serde)
            : throw new ArgumentException(
                $"The schema of {typeof(T)} has no record name. Give a JSON schema a title, or create its serde with a subject from "
                    + $"{nameof(SubjectNames)}. For a deserializer, pass the name.",
                nameof(serde)
            );
    }

    /// <summary>Returns a serde that also has a type. To read a former name too, add the type again with that name.</summary>
    /// <typeparam name="T">The type.</typeparam>
    /// <param name="name">The header's value, or the record name in the writer's schema. It is case-sensitive.</param>
    /// <param name="serde">The type's serde, or a deserializer for a type that is only read.</param>
    /// <exception cref="ArgumentException">The name is missing or already added. Or the types are selected by schema, and the serde has
    /// no schema, or another format or registry than the others.</exception>
    public MultiTypeSerde<TBase> Add<T>(string name, IDeserializer<T?> serde)
        where T : class, TBase
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(serde);
        if (_byName.TryGetValue(name, out var other))
        {
            throw new ArgumentException($"The name {name} already belongs to {other.Type}. Give {typeof(T)} another name.", nameof(name));
        }

        var schema = _header is null ? RequireSchema(serde) : FindSchema(serde);

        // A serde writes the record name of its schema, so any other name can only be read.
        var serializer = _header is not null || name == schema!.RecordType!.Name ? serde as ISerializer<T> : null;
        var member = new Member<T>(name, serializer, serde, schema?.RecordType!.Accepts);
        return new(_header, [.. _members, member], _header is null ? _recordNames ?? schema!.CreateNameDeserializer() : null);
    }

    /// <summary>Returns this serde as the type that a host's <c>AddSchemaSerde</c> expects. Its schema ID is 0.</summary>
    public SchemaSerde<TBase> ToSchemaSerde() => new(this, this);

    /// <summary>Writes a value outside a producer, which is possible only if the types are selected by schema.</summary>
    /// <inheritdoc cref="Serialize(TBase, IBufferWriter{byte}, SerializerContext)"/>
    /// <exception cref="InvalidOperationException">The types are selected by a header.</exception>
    public bool Serialize(TBase? value, IBufferWriter<byte> output) =>
        value is not null && (_header is null ? FindWriter(value).Serialize(value, output, null) : throw CreateMissingContext());

    /// <inheritdoc/>
    /// <exception cref="NotSupportedException">No serde was added for the value's class.</exception>
    public bool Serialize(TBase? value, IBufferWriter<byte> output, SerializerContext context)
    {
        if (value is null)
        {
            return false;
        }

        var member = FindWriter(value);
        if (_header is not null)
        {
            context.SetHeader(_header, member.NameUtf8);
        }

        return member.Serialize(value, output, context);
    }

    /// <inheritdoc/>
    public ValueTask<IDeserializer<TBase?>> PrepareAsync(
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    )
    {
        if (_recordNames is null)
        {
            return PrepareByHeaderAsync(bytes, context, cancellationToken);
        }

        var names = _recordNames.PrepareAsync(bytes, context, cancellationToken);
        return names.IsCompletedSuccessfully
            ? PrepareByNameAsync(names.Result, bytes, context, cancellationToken)
            : WaitAsync(names, bytes.ToArray(), new(context.Topic, context.IsKey, new(context.Headers.ToArray())), cancellationToken);
    }

    /// <summary>Reads a value outside a consumer. It sees no headers, and blocks while it fetches a schema that is not cached.</summary>
    /// <param name="bytes">The bytes, which start with a schema ID.</param>
    /// <param name="isNull">True for a null key or a tombstone.</param>
    /// <exception cref="InvalidDataException">The record's type was not added.</exception>
    /// <exception cref="InvalidOperationException">The types are selected by a header.</exception>
    public TBase? Deserialize(ReadOnlySpan<byte> bytes, bool isNull)
    {
        if (isNull)
        {
            return null;
        }

        var preparation = _header is null ? PrepareAsync(bytes, default, CancellationToken.None) : throw CreateMissingContext();
        var prepared = preparation.IsCompletedSuccessfully ? preparation.Result : preparation.AsTask().GetAwaiter().GetResult();
        return prepared.Deserialize(bytes, isNull: false);
    }

    private static SchemaDeserializer<T>? FindSchema<T>(IDeserializer<T?> serde) =>
        ((serde as SchemaSerde<T>)?.Deserializer ?? serde) as SchemaDeserializer<T>;

    private static string ListNames(IEnumerable<string> names) => string.Join(", ", names.Distinct().DefaultIfEmpty("no types"));

    private SchemaDeserializer<T> RequireSchema<T>(IDeserializer<T?> serde) =>
        FindSchema(serde) is { } schema && _recordNames?.HasSameSource(schema) != false
            ? schema
            : throw new ArgumentException(
                $"The serde of {typeof(T)} cannot be selected by schema. Create all serdes in one format with one "
                    + $"{nameof(SchemaRegistryClient)}, or use Serdes.{nameof(Serdes.ByHeader)}.",
                nameof(serde)
            );

    private InvalidOperationException CreateMissingContext() =>
        new(
            $"The serde needs the header {_header}, but was called without a record's headers. A wrapper must implement and forward "
                + "IContextualSerializer and IPreparingDeserializer."
        );

    private Member FindWriter(TBase value)
    {
        foreach (var member in _members)
        {
            if (member.CanWrite(value))
            {
                return member;
            }
        }

        throw new NotSupportedException(
            $"The serde cannot write this {value.GetType()}. It writes "
                + $"{ListNames(_members.Where(each => each.IsWriter).Select(each => each.Name))}. Add a serde for the value's type."
        );
    }

    private ValueTask<IDeserializer<TBase?>> PrepareByHeaderAsync(
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    )
    {
        var found = OptionalBytes.Null;
        for (var headers = context.Headers.Read(); headers.TryRead(out var name, out var value); )
        {
            found = name.SequenceEqual(_headerUtf8) ? value : found;
        }

        foreach (var member in _members)
        {
            if (found.Span.SequenceEqual(member.NameUtf8))
            {
                return member.PrepareAsync(bytes, context, cancellationToken);
            }
        }

        return _header switch
        {
            null => Reject("No type was added to the serde. Use the serde that Add returns."),
            _ when found.HasValue => RejectType($"The header {_header}", Encoding.UTF8.GetString(found.Span)),
            _ => Reject($"The record has no header {_header} that names its type. Check the producer's serializer."),
        };
    }

    private ValueTask<IDeserializer<TBase?>> PrepareByNameAsync(
        IDeserializer<string?> names,
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    )
    {
        string name;
        try
        {
            name = names.Deserialize(bytes, isNull: false)!;
        }
        catch (InvalidDataException error)
        {
            return Reject(error.Message, error);
        }

        return _byName.TryGetValue(name, out var member)
            ? member.PrepareAsync(bytes, context, cancellationToken)
            : RejectType("The record's schema", name);
    }

    private async ValueTask<IDeserializer<TBase?>> WaitAsync(
        ValueTask<IDeserializer<string?>> names,
        byte[] bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    )
    {
        var prepared = await names.ConfigureAwait(false);
        return await PrepareByNameAsync(prepared, bytes, context, cancellationToken).ConfigureAwait(false);
    }

    private ValueTask<IDeserializer<TBase?>> RejectType(string source, string name) =>
        Reject($"{source} names the type {RecordText.Format(name)}, but the serde reads {ListNames(_byName.Keys)}. Add that type.");

    // Consumers retry a failed preparation forever, so the failure must come from the deserializer.
    private static ValueTask<IDeserializer<TBase?>> Reject(string reason, Exception? cause = null) => new(new Unreadable(reason, cause));

    private sealed class Unreadable(string reason, Exception? cause) : IDeserializer<TBase?>
    {
        public TBase? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => throw new InvalidDataException(reason, cause);
    }

    private abstract class Member(string name, Type type, bool isWriter, Predicate<object>? accepts)
    {
        public string Name { get; } = name;

        public byte[] NameUtf8 { get; } = Encoding.UTF8.GetBytes(name);

        public Type Type { get; } = type;

        public bool IsWriter { get; } = isWriter;

        // The serde of a base class would silently drop the members of a subclass.
        public bool CanWrite(TBase value) => IsWriter && value.GetType() == Type && accepts?.Invoke(value) != false;

        public abstract bool Serialize(TBase value, IBufferWriter<byte> output, SerializerContext? context);

        public abstract ValueTask<IDeserializer<TBase?>> PrepareAsync(
            ReadOnlySpan<byte> bytes,
            DeserializationContext context,
            CancellationToken cancellationToken
        );
    }

    private sealed class Member<T>(string name, ISerializer<T>? serializer, IDeserializer<T?> deserializer, Predicate<object>? accepts)
        : Member(name, typeof(T), serializer is not null, accepts)
        where T : class, TBase
    {
        private readonly IContextualSerializer<T>? _contextual = ContextualSerializers.Find(serializer);
        private readonly IPreparingDeserializer<T?>? _preparing = deserializer as IPreparingDeserializer<T?>;

        public override bool Serialize(TBase value, IBufferWriter<byte> output, SerializerContext? context) =>
            _contextual is not null && context is { } given
                ? _contextual.Serialize((T)value, output, given)
                : serializer!.Serialize((T)value, output);

        public override ValueTask<IDeserializer<TBase?>> PrepareAsync(
            ReadOnlySpan<byte> bytes,
            DeserializationContext context,
            CancellationToken cancellationToken
        ) => _preparing is null ? new(deserializer) : WidenAsync(_preparing.PrepareAsync(bytes, context, cancellationToken));

        private static async ValueTask<IDeserializer<TBase?>> WidenAsync(ValueTask<IDeserializer<T?>> preparation) =>
            await preparation.ConfigureAwait(false);
    }
}
