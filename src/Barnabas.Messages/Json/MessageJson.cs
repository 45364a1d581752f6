using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Schemas;

namespace Barnabas.Messages.Json;

/// <summary>
/// Converts messages to and from Kafka's JSON form: lower camel case, IDs and bytes in Base64, tagged fields only if present, and unknown
/// tags under <c>_unknownTaggedFields</c>. The conversion follows the schema, so it needs no code per message.
/// </summary>
public static class MessageJson
{
    /// <summary>The JSON property that holds unknown tagged fields.</summary>
    public const string UnknownTags = "_unknownTaggedFields";

    /// <summary>Writes the message in <paramref name="bytes"/> as JSON.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema.</exception>
    public static void Write(Utf8JsonWriter json, MessageSchema schema, ReadOnlySpan<byte> bytes, short version)
    {
        var reader = new ByteReader(bytes);
        Write(json, schema, ref reader, version);
    }

    /// <summary>Writes the next message in <paramref name="reader"/> as JSON, and advances past it.</summary>
    /// <exception cref="MalformedException">The bytes do not match the schema.</exception>
    public static void Write(Utf8JsonWriter json, MessageSchema schema, ref ByteReader reader, short version)
    {
        if (!schema.Versions.Contains(version))
        {
            throw new MalformedException($"{schema.Name} has no version {version}");
        }

        WireToJson.WriteStruct(json, schema.Body, ref reader, version, schema.Flexible.Contains(version));
    }

    /// <summary>Writes a message as JSON in <paramref name="version"/>.</summary>
    /// <exception cref="UnsupportedVersionException">The version cannot represent the message.</exception>
    public static void Write(Utf8JsonWriter json, IMessage message, short version)
    {
        using var writer = new ByteWriter();
        message.Write(writer, version);
        Write(json, message.Schema, writer.Written, version);
    }

    /// <summary>Returns a message as single-line JSON.</summary>
    public static string ToJson(IMessage message, short version)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream))
        {
            Write(json, message, version);
        }

        return System.Text.Encoding.UTF8.GetString(stream.GetBuffer(), 0, (int)stream.Length);
    }

    /// <summary>Encodes a message given as JSON. Missing fields take their defaults, and unknown fields are an error.</summary>
    /// <exception cref="JsonException">The JSON does not match the schema or the version.</exception>
    public static void Encode(ByteWriter writer, MessageSchema schema, JsonElement json, short version)
    {
        if (!schema.Versions.Contains(version))
        {
            throw new JsonException($"{schema.Name} has no version {version}");
        }

        try
        {
            JsonToWire.WriteStruct(writer, schema.Body, json, version, schema.Flexible.Contains(version));
        }
        catch (Exception error) when (error is InvalidOperationException or FormatException)
        {
            throw new JsonException($"{schema.Name}: {error.Message}", error);
        }
    }

    /// <summary>Creates a message from JSON.</summary>
    /// <exception cref="JsonException">The JSON does not match the schema or the version.</exception>
    public static T Decode<T>(JsonElement json, short version)
        where T : IMessage<T>
    {
        using var writer = new ByteWriter();
        Encode(writer, T.Schema, json, version);
        return MessageCodec.Decode<T>(writer.Written, version);
    }
}
