using Google.Protobuf.Reflection;
using FieldKind = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;
using Label = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Label;

namespace Barnabas.Client.Protobuf;

/// <summary>Compares a generated message with a registered file. The messages of imported files are not compared. Stateless.</summary>
internal static class MessageComparison
{
    /// <summary>Lists the differences. One is fatal if a reader with the registered file would misread or reject a value.</summary>
    public static IEnumerable<(string Text, bool IsFatal)> ListDifferences(MessageDescriptor root, FileDescriptorProto file)
    {
        HashSet<(MessageDescriptor Own, string RegisteredName)> visited = [(root, root.FullName)];
        for (Stack<(MessageDescriptor Own, string RegisteredName)> pending = new(visited); pending.TryPop(out var pair); )
        {
            var message = pair.Own;
            if (MessageIndexes.Find(file, pair.RegisteredName, []) is not { } registered)
            {
                continue;
            }

            foreach (var field in message.Fields.InFieldNumberOrder())
            {
                var other = registered.Field.FirstOrDefault(each => each.Number == field.FieldNumber);
                if (other is not null && other.Name != field.Name && registered.Field.Any(each => each.Name == field.Name))
                {
                    yield return ($"Its field {field.FieldNumber} is {other.Name}, and {field.Name} has another number.", true);
                }
                else if (Compare(field, other) is { } difference)
                {
                    yield return difference;
                }

                if (field.FieldType is FieldType.Message or FieldType.Group)
                {
                    var nested = (field.MessageType, Resolve(file, pair.RegisteredName, other?.TypeName) ?? field.MessageType.FullName);
                    if (visited.Add(nested))
                    {
                        pending.Push(nested);
                    }
                }
            }

            foreach (var field in registered.Field.Where(each => each.Label == Label.Required))
            {
                if (message.FindFieldByNumber(field.Number) is null)
                {
                    yield return ($"It requires the field {field.Name}, which {message.FullName} lacks.", true);
                }
            }
        }
    }

    /// <summary>Returns the full name of a field's message type, which may be relative to any enclosing scope, or null.</summary>
    private static string? Resolve(FileDescriptorProto file, string scope, string? typeName)
    {
        if (typeName is null or "" or ['.', ..])
        {
            return typeName is ['.', .. var absolute] ? absolute : null;
        }

        var parts = scope.Split('.');
        return Enumerable
            .Range(0, parts.Length + 1)
            .Select(omitted => string.Join('.', parts[..^omitted].Append(typeName)))
            .FirstOrDefault(name => MessageIndexes.Find(file, name, []) is not null);
    }

    private static (string Text, bool IsFatal)? Compare(FieldDescriptor field, FieldDescriptorProto? registered)
    {
        if (registered is null)
        {
            return ($"It lacks the field {field.FullName} with the number {field.FieldNumber}.", false);
        }

        // A descriptor may name a message or an enum without stating which of them it is.
        var own = field.ToProto().Type;
        var other = registered.HasType || own is not (FieldKind.Message or FieldKind.Enum) ? registered.Type : own;
        if (own != other)
        {
            return (
                $"Its field {field.FieldNumber} has the type {other}, but {field.FullName} has the type {own}.",
                !IsWidening(own, other)
            );
        }

        return field.IsRepeated && registered.Label != Label.Repeated
            ? ($"Its field {field.FieldNumber} holds one value, but {field.FullName} is repeated.", true)
            : null;
    }

    /// <summary>Whether a reader gets every value unchanged. Other types with the same encoding truncate it or change its sign.</summary>
    private static bool IsWidening(FieldKind written, FieldKind read) =>
        written switch
        {
            FieldKind.Bool => read is FieldKind.Int32 or FieldKind.Uint32 or FieldKind.Int64 or FieldKind.Uint64 or FieldKind.Enum,
            FieldKind.Int32 or FieldKind.Enum => read is FieldKind.Int32 or FieldKind.Enum or FieldKind.Int64,
            FieldKind.Uint32 => read is FieldKind.Int64 or FieldKind.Uint64,
            FieldKind.Sint32 => read is FieldKind.Sint64,
            FieldKind.String or FieldKind.Message => read is FieldKind.Bytes,
            _ => false,
        };
}
