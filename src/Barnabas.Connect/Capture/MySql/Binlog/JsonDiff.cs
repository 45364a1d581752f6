using System.Globalization;
using System.Text.Json;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Applies the changes that MySQL logs for a JSON column with <c>binlog_row_value_options=PARTIAL_JSON</c>. Stateless.</summary>
internal static class JsonDiff
{
    private enum Operation : byte
    {
        Replace,
        Insert,
        Remove,
    }

    /// <summary>Returns the changed document, which refers to the bytes of both arguments.</summary>
    /// <exception cref="InvalidDataException">A change is invalid, or its path does not exist.</exception>
    public static JsonValue Apply(JsonValue document, ReadOnlyMemory<byte> changes)
    {
        // Containers that share their bytes could otherwise be copied without limit. A valid member has at least three bytes.
        var members = (document.Data.Length + changes.Length) / 3;
        var fields = new FieldReader(changes.Span);
        while (!fields.IsEmpty)
        {
            var operation = (Operation)fields.ReadByte();
            if (operation > Operation.Remove || fields.ReadPackedBytes() is not [(byte)'$', .. var path])
            {
                throw new InvalidDataException("a partial JSON update has an unknown operation or path");
            }

            var length = operation == Operation.Remove ? 0 : fields.ReadPackedBytes().Length;
            var value = JsonValue.Parse(changes.Slice(changes.Length - fields.Remaining.Length - length, length));
            document = Edit(document, path, operation, value, 0, ref members);
        }

        return document;
    }

    private static JsonValue Edit(
        JsonValue target,
        ReadOnlySpan<byte> path,
        Operation operation,
        JsonValue value,
        int depth,
        ref int budget
    )
    {
        if (path.IsEmpty && operation == Operation.Replace)
        {
            return value;
        }

        if (depth > JsonText.MaxDepth || path is not [(byte)'.' or (byte)'[', _, ..])
        {
            throw CreateMismatch();
        }

        var key = path[0] == '.' ? ReadKey(ref path) : null;
        var index = key is null ? ReadIndex(ref path, target.IsArray ? target.Count : 1) : 0;
        if (key is null && !target.IsArray)
        {
            // A path treats any other value as an array of one element.
            return index == 0 ? Edit(target, path, operation, value, depth + 1, ref budget) : throw CreateMismatch();
        }

        var members = key is null || target.IsObject ? Expand(target, ref budget) : throw CreateMismatch();
        index = key is null ? index : FindKey(members, key);
        var exists = index >= 0 && index < members.Count && (key is null || members[index].Key.Span.SequenceEqual(key));
        if (path.IsEmpty && operation == Operation.Insert)
        {
            if (key is not null && exists)
            {
                members.RemoveAt(index);
            }

            members.Insert(Math.Clamp(index, 0, members.Count), new JsonMember(key, value));
        }
        else if (!exists)
        {
            throw CreateMismatch();
        }
        else if (path.IsEmpty && operation == Operation.Remove)
        {
            members.RemoveAt(index);
        }
        else
        {
            members[index] = members[index] with { Value = Edit(members[index].Value, path, operation, value, depth + 1, ref budget) };
        }

        return target with
        {
            Edited = members,
        };
    }

    private static List<JsonMember> Expand(JsonValue container, ref int budget) =>
        container.Edited
        ?? (
            (budget -= container.Count) >= 0
                ? [.. Enumerable.Range(0, container.Count).Select(container.GetMember)]
                : throw new InvalidDataException("a JSON document has more members than fit its size")
        );

    /// <summary>Returns the index at which a key is or belongs. The server sorts keys by length, then by bytes.</summary>
    private static int FindKey(List<JsonMember> members, byte[] key)
    {
        var index = members.BinarySearch(
            new JsonMember(key, default),
            Comparer<JsonMember>.Create(
                static (left, right) =>
                    left.Key.Length != right.Key.Length
                        ? left.Key.Length - right.Key.Length
                        : left.Key.Span.SequenceCompareTo(right.Key.Span)
            )
        );
        return index < 0 ? ~index : index;
    }

    /// <summary>Reads <c>.name</c> or <c>."any text"</c>.</summary>
    private static byte[] ReadKey(ref ReadOnlySpan<byte> path)
    {
        path = path[1..];
        if (path[0] != '"')
        {
            var name = path.IndexOfAny(".["u8) is >= 0 and var end ? path[..end] : path;
            path = path[name.Length..];
            return name.ToArray();
        }

        try
        {
            var reader = new Utf8JsonReader(path);
            reader.Read();
            var key = new byte[reader.ValueSpan.Length];
            path = path[(int)reader.BytesConsumed..];
            return key[..reader.CopyString(key)];
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException("a partial JSON update has an invalid key", error);
        }
    }

    /// <summary>Reads <c>[3]</c>, <c>[last]</c> or <c>[last-3]</c>.</summary>
    private static int ReadIndex(ref ReadOnlySpan<byte> path, int count)
    {
        var end = path.IndexOf((byte)']');
        var text = end > 0 ? path[1..end] : throw CreateMismatch();
        path = path[(end + 1)..];
        if (text.SequenceEqual("last"u8))
        {
            return count - 1;
        }

        var isFromEnd = text.StartsWith("last-"u8);
        return uint.TryParse(text[(isFromEnd ? 5 : 0)..], NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? (int)Math.Clamp(isFromEnd ? count - 1L - number : number, -1, count)
            : throw CreateMismatch();
    }

    private static InvalidDataException CreateMismatch() => new("the path of a partial JSON update does not exist in the old value");
}
