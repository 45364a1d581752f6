using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>What the library brings, with the bytes that Java's client makes of the same types.</summary>
public static class Serdes
{
    private const string NeedsReflection =
        "Uses reflection. In a trimmed or Native AOT application, call Serdes.Json(MyContext.Default.MyType).";

    /// <summary>UTF-8. What is not, reads as replacement characters. Null is no bytes at all.</summary>
    public static ISerde<string?> Text { get; } = new TextSerde();

    /// <summary>The bytes as they are. Null is none at all.</summary>
    public static ISerde<byte[]?> Bytes { get; } = new ByteArraySerde();

    /// <summary>As <see cref="Bytes"/> without null: a record that has none reads as empty.</summary>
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

    /// <summary>The 36 characters of the usual form, as Java writes a UUID.</summary>
    public static ISerde<Guid> Guid { get; } = new GuidSerde();

    /// <summary>
    /// JSON in UTF-8, by the description that <c>System.Text.Json</c> generates: <c>Serdes.Json(MyContext.Default.Order)</c>. Null is no
    /// bytes at all, not the text <c>null</c>. Property names are read in any case. An object that has properties, but none of the type's,
    /// fails with a <see cref="JsonException"/>.
    /// </summary>
    public static ISerde<T?> Json<T>(JsonTypeInfo<T> type) => new JsonSerde<T>(type);

    /// <summary>
    /// As <see cref="Json{T}(JsonTypeInfo{T})"/>, by reflection. It writes the same names as a generated context, and includes public
    /// fields.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ISerde<T?> Json<T>() => Json<T>(new JsonSerializerOptions { PropertyNameCaseInsensitive = true, IncludeFields = true });

    /// <summary>
    /// As <see cref="Json{T}()"/>, with your options, such as <see cref="JsonSerializerOptions.Web"/>. They become read-only.
    /// </summary>
    /// <exception cref="InvalidOperationException">The application has turned reflection off for JSON, as Native AOT does.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ISerde<T?> Json<T>(JsonSerializerOptions options)
    {
        options.MakeReadOnly(populateMissingResolver: true);
        return Json((JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    /// <summary>A value type that may be absent.</summary>
    public static ISerde<T?> Optional<T>(ISerde<T> inner)
        where T : struct => new OptionalSerde<T>(inner);

    /// <summary>The one above that is made for the type. <see cref="NotSupportedException"/> when there is none.</summary>
    public static ISerde<T> For<T>() => Find(typeof(T)) as ISerde<T> ?? throw new NotSupportedException(
        $"There is no built-in serializer for {typeof(T)}: give your own, Serdes.Json<{typeof(T).Name}>(), "
        + $"or with Native AOT Serdes.Json(MyContext.Default.{typeof(T).Name}).");

    private static object? Find(Type type) =>
        type == typeof(string) ? Text
        : type == typeof(byte[]) ? Bytes
        : type == typeof(ReadOnlyMemory<byte>) ? Memory
        : type == typeof(int) ? Int32
        : type == typeof(long) ? Int64
        : type == typeof(short) ? Int16
        : type == typeof(float) ? Single
        : type == typeof(double) ? Double
        : type == typeof(Guid) ? Guid
        : type == typeof(int?) ? Optional(Int32)
        : type == typeof(long?) ? Optional(Int64)
        : type == typeof(short?) ? Optional(Int16)
        : type == typeof(float?) ? Optional(Single)
        : type == typeof(double?) ? Optional(Double)
        : type == typeof(Guid?) ? Optional(Guid)
        : null;
}
