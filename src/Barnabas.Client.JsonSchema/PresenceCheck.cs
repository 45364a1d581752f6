using System.Text.Json;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Finds a property that a JSON value must have, but lacks. A complete value causes no allocation. Immutable once
/// <see cref="PresenceCheckBuilder"/> has returned it.
/// </summary>
internal sealed class PresenceCheck(StringComparer names)
{
    private const int MaxStackChars = 128;

    /// <summary>The names that an object must have.</summary>
    public List<string> Required { get; } = [];

    /// <summary>For each property, its index in <see cref="Required"/> or -1, and the check of its value.</summary>
    public Dictionary<string, (int Index, PresenceCheck? Value)> Properties { get; } = new(names);

    /// <summary>The check of an array's items or a dictionary's values.</summary>
    public PresenceCheck? Elements { get; set; }

    /// <summary>The property whose value selects one of <see cref="Subtypes"/>, or null.</summary>
    public string? Discriminator { get; set; }

    public List<(byte[] Name, PresenceCheck? Check)> Subtypes { get; } = [];

    /// <summary>Returns the path of the first missing property, or null.</summary>
    /// <param name="json">A value that the serializer has read, which limits its depth.</param>
    public string? FindMissing(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(
            json,
            new JsonReaderOptions
            {
                MaxDepth = int.MaxValue,
                CommentHandling = JsonCommentHandling.Skip,
                AllowTrailingCommas = true,
            }
        );
        reader.Read();
        return Check(this, ref reader) is { } path ? $"${path}" : null;
    }

    private static string? Check(PresenceCheck? check, ref Utf8JsonReader reader)
    {
        if (check is not null && reader.TokenType == JsonTokenType.StartObject)
        {
            return check.SelectSubtype(reader).CheckObject(ref reader);
        }

        if (check is null || reader.TokenType != JsonTokenType.StartArray)
        {
            reader.Skip();
            return null;
        }

        for (var i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
        {
            if (Check(check.Elements, ref reader) is { } path)
            {
                return $"[{i}]{path}";
            }
        }

        return null;
    }

    private PresenceCheck SelectSubtype(Utf8JsonReader reader)
    {
        for (; Discriminator is not null && reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
        {
            var isDiscriminator = reader.ValueTextEquals(Discriminator);
            reader.Read();
            for (var i = 0; isDiscriminator && i < Subtypes.Count; i++)
            {
                var (name, check) = Subtypes[i];
                if (reader.TokenType == JsonTokenType.String ? reader.ValueTextEquals(name) : reader.ValueSpan.SequenceEqual(name))
                {
                    return check ?? this;
                }
            }
        }

        return this;
    }

    private string? CheckObject(ref Utf8JsonReader reader)
    {
        Span<bool> isPresent = stackalloc bool[Required.Count];
        isPresent.Clear();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (name, index, value) = FindProperty(ref reader);
            if (index >= 0)
            {
                isPresent[index] = true;
            }

            reader.Read();
            if (Check(value, ref reader) is { } path)
            {
                return $".{name}{path}";
            }
        }

        return isPresent.IndexOf(false) is >= 0 and var missing ? $".{Required[missing]}" : null;
    }

    // The key of a dictionary is data, which may be secret.
    private (string Name, int Index, PresenceCheck? Value) FindProperty(ref Utf8JsonReader reader)
    {
        if (Properties.Count > 0)
        {
            var text = reader.ValueSpan.Length <= MaxStackChars ? stackalloc char[MaxStackChars] : new char[reader.ValueSpan.Length];
            var length = reader.CopyString(text);
            if (Properties.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out var name, out var property))
            {
                return (name, property.Index, property.Value);
            }
        }

        return ("*", -1, Elements);
    }
}
