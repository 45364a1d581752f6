using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.Serialization;

/// <summary>Serializes values as JSON, with one cached writer per thread. Immutable.</summary>
internal sealed class JsonSerde<T>(JsonTypeInfo<T> type) : ISerde<T?>
{
    // Resolving metadata is slow, and an application may create a serde for each use.
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, JsonTypeInfo<T>> Adapted = [];

    [ThreadStatic]
    private static Utf8JsonWriter? _writer;

    private readonly JsonTypeInfo<T> _reading = Adapted.GetOrAdd(type, AdaptForReading);
    private readonly byte[][] _names = GetPropertyNames(type);

    public bool IgnoresCase => _reading.Options.PropertyNameCaseInsensitive;

    public bool Serialize(T? value, IBufferWriter<byte> output)
    {
        if (value is null)
        {
            return false;
        }

        // The writer is detached while in use, because a custom converter may call this method again.
        var writer = _writer ?? new Utf8JsonWriter(output, new JsonWriterOptions { Encoder = type.Options.Encoder, SkipValidation = true });
        _writer = null;
        writer.Reset(output);
        JsonSerializer.Serialize(writer, value, type);
        writer.Flush();
        writer.Reset(Stream.Null);
        _writer = writer;
        return true;
    }

    public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull)
    {
        if (isNull)
        {
            return default;
        }

        var value = JsonSerializer.Deserialize(bytes, _reading);
        return _names.Length == 0 || IsEmptyOrHasKnownProperty(bytes)
            ? value
            : throw new JsonException(
                $"The JSON object has none of the properties of {typeof(T)} "
                    + $"({string.Join(", ", type.Properties.Select(property => property.Name))}). "
                    + "Check the topic and the naming policy."
            );
    }

    /// <summary>
    /// Returns the metadata for reading. With a generated context, it ignores the case of property names, because producers in other
    /// languages write camelCase, which the context would skip without an error.
    /// </summary>
    private static JsonTypeInfo<T> AdaptForReading(JsonTypeInfo<T> type)
    {
        if (type.OriginatingResolver is not JsonSerializerContext)
        {
            return type;
        }

        if (type.Options.PropertyNameCaseInsensitive)
        {
            return JsonCustomization.IsReproducible(type) ? TryResolve(ignoresCase: true) ?? type : type;
        }

        // The first attempt fails if two properties of a type differ only in case.
        return TryResolve(ignoresCase: true) ?? TryResolve(ignoresCase: false) ?? type;

        JsonTypeInfo<T>? TryResolve(bool ignoresCase)
        {
            try
            {
                var options = new JsonSerializerOptions(type.Options)
                {
                    PropertyNameCaseInsensitive = ignoresCase,
                    TypeInfoResolver = type.Options.TypeInfoResolver?.WithAddedModifier(JsonInitializers.ReadOmittedAsZero),
                };
                options.MakeReadOnly();
                return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
            }
            catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Returns the JSON property names of a type. The result is empty for a type that accepts any property, or that is not a JSON object.
    /// </summary>
    private static byte[][] GetPropertyNames(JsonTypeInfo<T> type)
    {
        try
        {
            return
                type.Kind != JsonTypeInfoKind.Object
                || type.PolymorphismOptions is not null
                || type.Properties.Any(each => each.IsExtensionData)
                ? []
                : [.. type.Properties.Select(property => Encoding.UTF8.GetBytes(property.Name))];
        }
        catch (InvalidOperationException)
        {
            return []; // The context was generated for serialization only.
        }
    }

    /// <summary>
    /// Whether the JSON object is empty or has at least one property of the type. Usually, only the first property is read.
    /// </summary>
    private bool IsEmptyOrHasKnownProperty(ReadOnlySpan<byte> bytes)
    {
        var options = type.Options;
        var reader = new Utf8JsonReader(
            bytes,
            new JsonReaderOptions
            {
                AllowTrailingCommas = options.AllowTrailingCommas,
                CommentHandling = options.ReadCommentHandling,
                MaxDepth = options.MaxDepth,
            }
        );
        var isEmpty = true;
        for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
        {
            isEmpty = false;
            if (IsKnown(ref reader))
            {
                return true;
            }
        }

        return isEmpty;
    }

    private bool IsKnown(ref Utf8JsonReader reader)
    {
        var ignoresCase = IgnoresCase;
        foreach (var name in _names)
        {
            if (reader.ValueTextEquals(name) || (ignoresCase && Ascii.EqualsIgnoreCase(reader.ValueSpan, name)))
            {
                return true;
            }
        }

        // Only escaped and non-ASCII names need a string.
        var text = ignoresCase && (reader.ValueIsEscaped || !Ascii.IsValid(reader.ValueSpan)) ? reader.GetString() : null;
        return text is not null && HasProperty(text);
    }

    private bool HasProperty(string name) =>
        type.Properties.Any(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
