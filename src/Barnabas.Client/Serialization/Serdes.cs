using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>The built-in serializers and deserializers. They produce the same bytes as those of the Java client.</summary>
public static class Serdes
{
    private const string NeedsReflection =
        "Uses reflection. In a trimmed or Native AOT application, call Serdes.Json(MyContext.Default.MyType).";

    /// <summary>Strings in UTF-8. Invalid bytes are read as replacement characters. A null string is a null key or a tombstone.</summary>
    public static ISerde<string?> Text { get; } = new TextSerde();

    /// <summary>Raw bytes. A null array is a null key or a tombstone.</summary>
    public static ISerde<byte[]?> Bytes { get; } = new ByteArraySerde();

    /// <summary>Raw bytes that are never null. A null key or value is read as empty.</summary>
    public static ISerde<ReadOnlyMemory<byte>> Memory { get; } = new MemorySerde();

    /// <summary>Two bytes, big-endian.</summary>
    public static ISerde<short> Int16 { get; } = new NumberSerde<short>();

    /// <summary>Four bytes, big-endian.</summary>
    public static ISerde<int> Int32 { get; } = new NumberSerde<int>();

    /// <summary>Eight bytes, big-endian.</summary>
    public static ISerde<long> Int64 { get; } = new NumberSerde<long>();

    /// <summary>IEEE 754, four bytes, big-endian.</summary>
    public static ISerde<float> Single { get; } = new FloatSerde();

    /// <summary>IEEE 754, eight bytes, big-endian.</summary>
    public static ISerde<double> Double { get; } = new DoubleSerde();

    /// <summary>The 36-character text form, as the Java client writes a UUID.</summary>
    public static ISerde<Guid> Guid { get; } = new GuidSerde();

    /// <summary>
    /// Returns a UTF-8 JSON serde that uses source-generated metadata, as in <c>Serdes.Json(MyContext.Default.Order)</c>.
    /// </summary>
    /// <remarks>A null value is a null key or a tombstone, not the text <c>null</c>. Property names are matched without regard to case. An
    /// object whose properties are all unknown fails with a <see cref="JsonException"/>. An absent property keeps its initial value. In a
    /// positional <c>record struct</c>, that requires <c>[method: JsonConstructor]</c>.</remarks>
    public static ISerde<T?> Json<T>(JsonTypeInfo<T> type) => new JsonSerde<T>(type);

    /// <summary>
    /// Returns a serde like <see cref="Json{T}(JsonTypeInfo{T})"/> that uses reflection. It writes the same names as a generated context,
    /// and includes public fields.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ISerde<T?> Json<T>() => Json<T>(new JsonSerializerOptions { PropertyNameCaseInsensitive = true, IncludeFields = true });

    /// <summary>
    /// Returns a serde like <see cref="Json{T}()"/> with custom options, such as <see cref="JsonSerializerOptions.Web"/>. The options
    /// become read-only.
    /// </summary>
    /// <exception cref="InvalidOperationException">Reflection-based JSON serialization is disabled, as with Native AOT.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ISerde<T?> Json<T>(JsonSerializerOptions options)
    {
        options.MakeReadOnly(populateMissingResolver: true);
        return Json((JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    /// <summary>Returns a serde for a nullable value type, in which null is a null key or a tombstone.</summary>
    public static ISerde<T?> Optional<T>(ISerde<T> inner)
        where T : struct => new OptionalSerde<T>(inner);

    /// <summary>
    /// Returns a serde without types, to which you add the types of a topic. It writes the name of each value's type to a header, and
    /// selects the deserializer by the last header with that name.
    /// </summary>
    /// <typeparam name="TBase">A common base class or interface of the types, or <see cref="object"/>.</typeparam>
    /// <param name="header">The name of the header, such as <c>type</c>. Its value is UTF-8.</param>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    public static MultiTypeSerde<TBase> ByHeader<TBase>(string header)
        where TBase : class
    {
        ArgumentException.ThrowIfNullOrEmpty(header);
        return new(header);
    }

    /// <summary>
    /// Returns a serde without types, to which you add the schema serdes of a topic. It selects the deserializer by the record name in the
    /// writer's schema, whatever its subject is.
    /// </summary>
    /// <typeparam name="TBase">A common base class or interface of the types, or <see cref="object"/>.</typeparam>
    public static MultiTypeSerde<TBase> BySchema<TBase>()
        where TBase : class => new(null);

    /// <summary>Returns the built-in serde for a type: a string, bytes, a number or a GUID.</summary>
    /// <exception cref="NotSupportedException">The type has no built-in serde.</exception>
    public static ISerde<T> For<T>() =>
        Find(typeof(T)) as ISerde<T>
        ?? throw new NotSupportedException(
            $"There is no built-in serializer for {typeof(T)}: pass your own, Serdes.Json<{typeof(T).Name}>(), "
                + $"or with Native AOT Serdes.Json(MyContext.Default.{typeof(T).Name})."
        );

    /// <summary>Returns the built-in serde for a type, or null.</summary>
    internal static object? Find(Type type) =>
        type switch
        {
            _ when type == typeof(string) => Text,
            _ when type == typeof(byte[]) => Bytes,
            _ when type == typeof(ReadOnlyMemory<byte>) => Memory,
            _ when type == typeof(int) => Int32,
            _ when type == typeof(long) => Int64,
            _ when type == typeof(short) => Int16,
            _ when type == typeof(float) => Single,
            _ when type == typeof(double) => Double,
            _ when type == typeof(Guid) => Guid,
            _ when type == typeof(int?) => Optional(Int32),
            _ when type == typeof(long?) => Optional(Int64),
            _ when type == typeof(short?) => Optional(Int16),
            _ when type == typeof(float?) => Optional(Single),
            _ when type == typeof(double?) => Optional(Double),
            _ when type == typeof(Guid?) => Optional(Guid),
            _ => null,
        };
}
