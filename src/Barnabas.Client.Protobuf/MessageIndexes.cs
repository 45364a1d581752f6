using Barnabas.Client.SchemaRegistry;
using Barnabas.Protocol.Schemas;
using Google.Protobuf.Collections;
using Google.Protobuf.Reflection;

namespace Barnabas.Client.Protobuf;

/// <summary>
/// The path to a record's message within its file: a count and that many positions, as zigzag varints. One zero byte stands for the first
/// message. Stateless.
/// </summary>
internal static class MessageIndexes
{
    private const int MaxDepth = 100;

    /// <summary>Returns the indexes of a message, or null if the file does not define it.</summary>
    public static byte[]? Encode(FileDescriptorProto file, string fullName)
    {
        List<int> path = [];
        if (Find(file, fullName, path) is null)
        {
            return null;
        }

        return path is [0] ? [0] : [.. path.Prepend(path.Count).SelectMany(EncodeNumber)];
    }

    /// <summary>Returns a message and adds its positions to a list, or returns null if the file does not define it.</summary>
    public static DescriptorProto? Find(FileDescriptorProto file, string fullName, List<int> path)
    {
        var prefix = GetPrefix(file);
        if (!fullName.StartsWith(prefix, StringComparison.Ordinal))
        {
            return null;
        }

        DescriptorProto? message = null;
        foreach (var name in fullName[prefix.Length..].Split('.'))
        {
            var messages = message?.NestedType ?? file.MessageType;
            path.Add(messages.ToList().FindIndex(each => each.Name == name));
            if (path[^1] < 0)
            {
                return null;
            }

            message = messages[path[^1]];
        }

        return message;
    }

    /// <summary>Returns a reader whose result is the full name of a record's message.</summary>
    public static PayloadReader<string?> CreateNameReader(FileDescriptorProto file)
    {
        Dictionary<DescriptorProto, string> names = new(ReferenceEqualityComparer.Instance);
        AddNames(file.MessageType, GetPrefix(file));
        return tagged =>
        {
            var path = ReadPath(tagged, stackalloc int[MaxDepth], out _);
            var message = FindMessage(file.MessageType, path, countsMapEntries: true) is { Options: not { MapEntry: true } } counted
                ? counted
                : FindMessage(file.MessageType, path, countsMapEntries: false);
            return message is null ? throw CreateMissing(tagged.Tag, path) : names[message];
        };

        void AddNames(RepeatedField<DescriptorProto> messages, string prefix)
        {
            foreach (var message in messages)
            {
                names[message] = prefix + message.Name;
                AddNames(message.NestedType, $"{prefix}{message.Name}.");
            }
        }
    }

    /// <summary>Checks that the indexes of a record name the expected message, and returns the message's bytes.</summary>
    /// <param name="tagged">The record.</param>
    /// <param name="file">The writer's file, or null if it is unknown.</param>
    /// <param name="expected">The name of the message, without its package and its outer messages.</param>
    /// <exception cref="InvalidDataException">The indexes are malformed, or name another message.</exception>
    public static ReadOnlySpan<byte> Read(TaggedPayload tagged, FileDescriptorProto? file, string expected)
    {
        var path = ReadPath(tagged, stackalloc int[MaxDepth], out var messageStart);

        // Confluent's JavaScript serializer does not count the entry messages that a descriptor has for maps.
        if (
            file is not null
            && FindMessage(file.MessageType, path, countsMapEntries: true)?.Name is var name
            && name != expected
            && FindMessage(file.MessageType, path, countsMapEntries: false)?.Name != expected
        )
        {
            throw name is null
                ? CreateMissing(tagged.Tag, path)
                : new InvalidDataException($"The record holds the message {name}, but the deserializer reads {expected}.");
        }

        return tagged.Payload[messageStart..];
    }

    private static string GetPrefix(FileDescriptorProto file) => file.Package.Length == 0 ? "" : file.Package + ".";

    private static InvalidDataException CreateMissing(SchemaTag tag, scoped ReadOnlySpan<int> path) =>
        new($"The schema with {tag} has no message at the indexes [{string.Join(", ", path.ToArray())}].");

    private static Span<int> ReadPath(scoped TaggedPayload tagged, Span<int> buffer, out int messageStart)
    {
        var rest = tagged.HeaderIndexes.IsEmpty ? tagged.Payload : tagged.HeaderIndexes;
        var count = ReadNumber(ref rest, MaxDepth);
        buffer[0] = 0;
        for (var i = 0; i < count; i++)
        {
            buffer[i] = ReadNumber(ref rest, int.MaxValue);
        }

        messageStart = tagged.HeaderIndexes.IsEmpty ? tagged.Payload.Length - rest.Length : 0;
        return buffer[..Math.Max(count, 1)];
    }

    private static DescriptorProto? FindMessage(
        RepeatedField<DescriptorProto> messages,
        scoped ReadOnlySpan<int> path,
        bool countsMapEntries
    )
    {
        var message = countsMapEntries
            ? messages.ElementAtOrDefault(path[0])
            : messages.Where(each => each.Options?.MapEntry != true).ElementAtOrDefault(path[0]);
        return message is null || path.Length == 1 ? message : FindMessage(message.NestedType, path[1..], countsMapEntries);
    }

    private static IEnumerable<byte> EncodeNumber(int number)
    {
        var bits = (uint)number << 1;
        for (; bits >= 0x80; bits >>= 7)
        {
            yield return (byte)(bits | 0x80);
        }

        yield return (byte)bits;
    }

    private static int ReadNumber(scoped ref ReadOnlySpan<byte> rest, int max)
    {
        var bits = 0L;
        for (var i = 0; i < Math.Min(rest.Length, 5); i++)
        {
            bits |= (long)(rest[i] & 0x7F) << (7 * i);
            if (rest[i] < 0x80)
            {
                rest = rest[(i + 1)..];
                return (bits & 1) == 0 && bits >> 1 <= max ? (int)(bits >> 1) : throw Malformed();
            }
        }

        throw Malformed();
    }

    private static InvalidDataException Malformed() => new("The Protobuf message indexes after the schema ID are malformed.");
}
