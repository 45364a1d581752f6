namespace Barnabas.Schemas.Protobuf;

/// <summary>One comparison of a reader's schema with a writer's schema. The calling thread owns it.</summary>
internal sealed class ProtoCompatibility(int maxSteps)
{
    private readonly List<Incompatibility> _found = [];
    private readonly HashSet<(ProtoScope, ProtoScope)> _seen = [];
    private readonly Queue<(ProtoScope Reader, ProtoScope Writer)> _pending = [];

    public List<Incompatibility> Compare(ProtoFile reader, ProtoFile writer)
    {
        if (reader.Name != writer.Name)
        {
            return
            [
                new(
                    "package",
                    "PACKAGE_CHANGED",
                    $"The reader has package '{reader.Name}', but the writer has '{writer.Name}'. Keep the package."
                ),
            ];
        }

        Enqueue(reader, writer);
        CompareExtensions(reader, writer);
        var steps = 0;
        while (_found.Count < SchemaLimits.MaxIncompatibilities && _pending.TryDequeue(out var pair))
        {
            // References can hold many versions of one message, so the work is not linear in the length of the schemas.
            steps += 1 + pair.Reader.Members.Count + pair.Writer.Members.Count;
            if (steps > maxSteps)
            {
                Report(pair.Reader, "TOO_COMPLEX", "The reader and the writer are too complex to compare. Use fewer references.");
                break;
            }

            // A payload can have any message of the writer's own file. Imported messages matter only as the types of fields.
            if (pair.Writer.File == writer)
            {
                CompareDeclarations(pair.Reader, pair.Writer);
            }

            if (pair is (ProtoMessage readerMessage, ProtoMessage writerMessage))
            {
                CompareFields(readerMessage, writerMessage);
                CompareOneofs(readerMessage, writerMessage);
            }
        }

        return _found;
    }

    private void Enqueue(ProtoScope reader, ProtoScope writer)
    {
        if (reader != writer && _seen.Add((reader, writer)))
        {
            _pending.Enqueue((reader, writer));
        }
    }

    private void Report(ProtoNode node, string rule, string message)
    {
        if (_found.Count < SchemaLimits.MaxIncompatibilities)
        {
            _found.Add(new(node.FullName, rule, message));
        }
    }

    private void CompareDeclarations(ProtoScope reader, ProtoScope writer)
    {
        foreach (var message in writer.Messages.Where(message => !message.IsMapEntry))
        {
            if (reader.Members.GetValueOrDefault(message.Name) is ProtoMessage match)
            {
                Enqueue(match, message);
            }
            else
            {
                Report(message, "MESSAGE_REMOVED", "The writer has this message, but the reader does not. Keep the message in both.");
            }
        }
    }

    private void CompareExtensions(ProtoFile reader, ProtoFile writer)
    {
        var writerFields = writer.Nodes.OfType<ProtoField>();
        foreach (
            var (read, written) in reader.Nodes.OfType<ProtoField>().Join(writerFields, GetKey, GetKey, (read, written) => (read, written))
        )
        {
            if (read.Extendee is not null || written.Extendee is not null)
            {
                CompareTypes(read, written);
            }
        }

        static (string, int) GetKey(ProtoField field) => ((field.Extendee ?? field.Parent!).FullName, field.Number);
    }

    private void CompareFields(ProtoMessage reader, ProtoMessage writer)
    {
        foreach (var field in reader.Fields)
        {
            if (writer.FieldsByNumber.TryGetValue(field.Number, out var written))
            {
                CompareTypes(field, written);
            }

            if (field.IsRequired && written is not { IsRequired: true })
            {
                Report(field, "REQUIRED_FIELD_ADDED", "The reader requires this field, but the writer does not. Declare it as optional.");
            }
        }

        foreach (var field in writer.Fields.Where(field => field.IsRequired && !reader.FieldsByNumber.ContainsKey(field.Number)))
        {
            Report(field, "REQUIRED_FIELD_REMOVED", "The writer requires this field, but the reader lacks it. Keep the field in both.");
        }
    }

    private void CompareTypes(ProtoField reader, ProtoField writer)
    {
        var rule = (reader.Type, writer.Type) switch
        {
            (null, null) when GetFamily(reader) != GetFamily(writer) => "FIELD_SCALAR_KIND_CHANGED",
            _ when GetFamily(reader) != GetFamily(writer) => "FIELD_KIND_CHANGED",
            (ProtoMessage { IsMapEntry: false } a, ProtoMessage { IsMapEntry: false } b) when !HaveSameName(a, b) =>
                "FIELD_NAMED_TYPE_CHANGED",
            _ when reader.IsPackable && reader.IsRepeated != writer.IsRepeated => "FIELD_NUMERIC_LABEL_CHANGED",
            _ => null,
        };
        if (rule is not null)
        {
            Report(
                reader,
                rule,
                $"Field {reader.Number} is {Describe(reader)} in the reader, but {Describe(writer)} in the writer. Use a new field number."
            );
        }
        else if (reader.Type is ProtoMessage message)
        {
            Enqueue(message, (ProtoMessage)writer.Type!);
        }
    }

    private void CompareOneofs(ProtoMessage reader, ProtoMessage writer)
    {
        foreach (var fields in writer.Fields.Where(field => field.Oneof is not null).GroupBy(field => field.Oneof!))
        {
            // The remaining fields identify a renamed oneof. A field that has only left its oneof is still read.
            var oneof =
                reader.Members.GetValueOrDefault(fields.Key.Name) as ProtoOneof
                ?? fields
                    .Select(field => reader.FieldsByNumber.GetValueOrDefault(field.Number)?.Oneof)
                    .FirstOrDefault(each => each is not null);
            foreach (var field in fields.Where(field => oneof is not null && !reader.FieldsByNumber.ContainsKey(field.Number)))
            {
                Report(
                    field,
                    "ONEOF_FIELD_REMOVED",
                    $"Only the writer has this field in oneof '{oneof!.Name}'. Keep it in the reader's oneof."
                );
            }
        }

        var shared = reader.Fields.Where(field => field.Oneof is not null && writer.FieldsByNumber.ContainsKey(field.Number));
        foreach (var oneof in shared.GroupBy(field => field.Oneof!, field => writer.FieldsByNumber[field.Number]))
        {
            if (oneof.DistinctBy(field => field.Oneof ?? (ProtoNode)field).Take(2).ToArray() is [var first, var second])
            {
                Report(
                    oneof.Key,
                    oneof.Any(field => field.Oneof is not null) ? "FIELD_MOVED_TO_EXISTING_ONEOF" : "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                    $"The writer can set both '{first.Name}' and '{second.Name}', but the reader keeps only one. Use new field numbers."
                );
            }
        }
    }

    // A payload does not contain the package of a field's type.
    private static bool HaveSameName(ProtoMessage a, ProtoMessage b) =>
        a.FullName == b.FullName || a.FullName[a.File.Name.Length..].TrimStart('.') == b.FullName[b.File.Name.Length..].TrimStart('.');

    private static string Describe(ProtoField field) =>
        (field.IsRepeated ? "repeated " : "") + (field.IsDelimited ? "group " : "") + ProtoNames.GetTypeName(field).TrimStart('.');

    private static FieldKind GetFamily(ProtoField field) =>
        field.Kind switch
        {
            FieldKind.Int32 or FieldKind.UInt32 or FieldKind.UInt64 or FieldKind.Bool or FieldKind.Enum => FieldKind.Int64,
            FieldKind.SInt32 => FieldKind.SInt64,
            FieldKind.SFixed32 => FieldKind.Fixed32,
            FieldKind.SFixed64 => FieldKind.Fixed64,
            FieldKind.String => FieldKind.Bytes,
            _ => field.IsDelimited ? FieldKind.Group : field.Kind,
        };
}
