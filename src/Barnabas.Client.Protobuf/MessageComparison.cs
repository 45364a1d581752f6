using Google.Protobuf.Reflection;
using FieldKind = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;
using Label = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Label;

namespace Barnabas.Client.Protobuf;

/// <summary>Compares a generated message with a registered file. The types of imported files are not compared. Stateless.</summary>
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

            foreach (var misplaced in ListMisplacedFields(message, registered))
            {
                yield return misplaced;
            }

            foreach (var field in message.Fields.InFieldNumberOrder())
            {
                var other = registered.Field.FirstOrDefault(each => each.Number == field.FieldNumber);
                var typeName = Resolve(file, pair.RegisteredName, other?.TypeName);
                if (Compare(field, other) is { } difference)
                {
                    yield return difference;
                }

                if (
                    field.FieldType is FieldType.Enum
                    && typeName is not null
                    && Compare(field.EnumType, FindEnum(file, typeName)) is { } text
                )
                {
                    yield return (text, true);
                }

                if (field.FieldType is FieldType.Message or FieldType.Group)
                {
                    var nested = (field.MessageType, typeName ?? field.MessageType.FullName);
                    if (visited.Add(nested))
                    {
                        pending.Push(nested);
                    }
                }
            }
        }
    }

    /// <summary>Lists the registered fields that lose a value, or lack one that a reader needs, whatever their types are.</summary>
    /// <remarks>A difference that only some values have is not fatal, because the application may never write them.</remarks>
    private static IEnumerable<(string Text, bool IsFatal)> ListMisplacedFields(MessageDescriptor message, DescriptorProto registered)
    {
        Dictionary<int, FieldDescriptor> firstByOneof = [];
        foreach (var field in registered.Field)
        {
            if (message.FindFieldByName(field.Name) is { } named && named.FieldNumber != field.Number)
            {
                yield return ($"Its field {field.Number} is {field.Name}, but {named.FullName} has the number {named.FieldNumber}.", true);
            }
            else if (message.FindFieldByNumber(field.Number) is not { } own)
            {
                if (field.Label == Label.Required)
                {
                    yield return ($"It requires the field {field.Name}, which {message.FullName} lacks.", true);
                }
            }
            else if (!own.HasPresence && (field.Label == Label.Required || HasOtherDefault(own, field)))
            {
                yield return (
                    $"Its field {field.Number} is required or has a default, but {own.FullName} omits a zero or empty value.",
                    false
                );
            }
            else if (field.HasOneofIndex && !firstByOneof.TryAdd(field.OneofIndex, own))
            {
                var first = firstByOneof[field.OneofIndex];
                if (own.ContainingOneof is null || own.ContainingOneof != first.ContainingOneof)
                {
                    yield return (
                        $"Its fields {first.FieldNumber} and {field.Number} are in a oneof, but {message.FullName} can have both.",
                        false
                    );
                }
            }
        }
    }

    private static bool HasOtherDefault(FieldDescriptor own, FieldDescriptorProto registered) =>
        registered.DefaultValue != ""
        && own.FieldType switch
        {
            FieldType.String or FieldType.Bytes => true,
            FieldType.Enum => own.EnumType.FindValueByName(registered.DefaultValue) is { Number: not 0 },
            _ => registered.DefaultValue is not ("0" or "0.0" or "false"),
        };

    private static EnumDescriptorProto? FindEnum(FileDescriptorProto file, string fullName)
    {
        var dot = fullName.LastIndexOf('.');
        var scope = fullName[..Math.Max(dot, 0)];
        var enums = scope == file.Package ? file.EnumType : MessageIndexes.Find(file, scope, [])?.EnumType;
        return enums?.FirstOrDefault(each => each.Name == fullName[(dot + 1)..]);
    }

    private static string? Compare(EnumDescriptor own, EnumDescriptorProto? registered) =>
        registered?.Value.FirstOrDefault(each => own.FindValueByName(each.Name) is { } value && value.Number != each.Number) is { } moved
            ? $"Its enum value {moved.Number} is {moved.Name}, but {own.FullName}.{moved.Name} has the number "
                + $"{own.FindValueByName(moved.Name).Number}."
            : null;

    /// <summary>Returns the full name of a field's message or enum, which may be relative to any enclosing scope, or null.</summary>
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
            .FirstOrDefault(name => MessageIndexes.Find(file, name, []) is not null || FindEnum(file, name) is not null);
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
