namespace Barnabas.Schemas.Avro;

/// <summary>
/// Applies the specification's schema resolution to two schemas. It uses a queue, because a chain of named types can be deeper than the
/// stack. The calling thread owns it.
/// </summary>
internal sealed class AvroComparison(int maxSteps, bool trustsDefaults)
{
    private const int MaxPathParts = 16;

    private readonly Queue<(AvroType Reader, AvroType Writer, FieldPath Path)> _pending = [];
    private readonly HashSet<(AvroType Reader, AvroType Writer)> _visited = [];
    private readonly List<Incompatibility> _found = [];
    private int _steps;

    public List<Incompatibility> Run(AvroType reader, AvroType writer)
    {
        Enqueue(reader, writer, new(null, reader.Name?.Simple ?? reader.Keyword));
        while (_found.Count < SchemaLimits.MaxIncompatibilities && _pending.TryDequeue(out var pair))
        {
            if (_steps > maxSteps)
            {
                Report(pair.Path, "TOO_COMPLEX", $"The comparison needs more than {maxSteps} steps. Simplify the schemas.");
                break;
            }

            Compare(pair.Reader, pair.Writer, pair.Path);
        }

        return _found;
    }

    private void Enqueue(AvroType reader, AvroType writer, FieldPath path)
    {
        _steps++;
        _pending.Enqueue((reader, writer, path));
    }

    private void Compare(AvroType reader, AvroType writer, FieldPath path)
    {
        if (writer.Union is { } written)
        {
            foreach (var branch in written.Branches)
            {
                Enqueue(reader, branch, path);
            }
        }
        else if (reader.Union?.FindBranch(writer, ref _steps) is { } branch)
        {
            Compare(branch, writer, branch.Name is not null && path.Parent is null ? new(null, branch.Name.Simple) : path);
        }
        else if (reader.Union is not null)
        {
            Report(path, "MISSING_UNION_BRANCH", $"The reader's union has no branch for the writer's {writer}. Add the branch.");
        }
        else if (reader.Kind != writer.Kind && !writer.CanPromoteTo(reader.Kind))
        {
            Report(path, "TYPE_MISMATCH", $"The reader's {reader} cannot read the writer's {writer}. Keep the type, or use a union.");
        }
        else if (reader.Item is { } item)
        {
            Enqueue(item, writer.Item!, path);
        }
        else if (reader.Name is null)
        {
            CompareDecimals(reader, writer, path);
        }
        else if (_visited.Add((reader, writer)))
        {
            CompareNamed(reader, writer, path);
        }
    }

    private void CompareNamed(AvroType reader, AvroType writer, FieldPath path)
    {
        _steps += reader.Aliases.Count;
        if (reader.Name!.Simple != writer.Name!.Simple && !reader.Aliases.Contains(writer.Name))
        {
            Report(path, "NAME_MISMATCH", $"The reader has {reader}, but the writer has {writer}. Add the writer's name as an alias.");
        }

        switch (reader.Kind)
        {
            case AvroKind.Record:
                foreach (var field in reader.Fields!.Values)
                {
                    CompareField(field, writer, new(path, field.Name));
                }

                break;
            case AvroKind.Enum when reader.Default?.Type is null:
                if (writer.Symbols!.Keys.FirstOrDefault(symbol => !reader.Symbols!.ContainsKey(CountLookup(symbol))) is { } missing)
                {
                    Report(
                        path,
                        "MISSING_ENUM_SYMBOLS",
                        $"The reader's {reader} lacks the writer's symbol '{missing}'. Add the symbol, or give the enum a default."
                    );
                }

                break;
            case AvroKind.Fixed when reader.Size != writer.Size:
                Report(
                    path,
                    "FIXED_SIZE_MISMATCH",
                    $"The reader's size is {reader.Size}, but the writer's size is {writer.Size}. Keep the size."
                );
                break;
            case AvroKind.Fixed:
                CompareDecimals(reader, writer, path);
                break;
        }
    }

    private void CompareField(AvroField field, AvroType writer, FieldPath path)
    {
        if (writer.Fields!.TryGetValue(CountLookup(field.Name), out var exact))
        {
            Enqueue(field.Type, exact.Type, path);
            return;
        }

        // The specification does not rank aliases, so every field that a library might select must be readable.
        var isWritten = false;
        foreach (var name in field.Aliases)
        {
            if (writer.Fields.TryGetValue(CountLookup(name), out var written))
            {
                isWritten = true;
                Enqueue(field.Type, written.Type, path);
            }
        }

        if (!isWritten && (trustsDefaults ? field.Default is null : field.Default?.Type is null))
        {
            Report(
                path,
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                $"The reader's field '{field.Name}' has no valid default, and the writer lacks the field. "
                    + (field.Default is null ? "Give the field a default." : "Correct the default, or set validateNewSchemas to false.")
            );
        }
    }

    private void CompareDecimals(AvroType reader, AvroType writer, FieldPath path)
    {
        // The specification requires equal precisions, but a greater precision reads every value unchanged.
        if (
            reader.LogicalType is { Name: "decimal" } read
            && writer.LogicalType is { Name: "decimal" } written
            && (read.Scale != written.Scale || read.Precision < written.Precision)
        )
        {
            Report(
                path,
                "DECIMAL_MISMATCH",
                $"The reader has decimal({read.Precision}, {read.Scale}), but the writer has "
                    + $"decimal({written.Precision}, {written.Scale}). Keep the scale, and do not reduce the precision."
            );
        }
    }

    private string CountLookup(string key)
    {
        _steps += 1 + (key.Length / 32);
        return key;
    }

    private void Report(FieldPath path, string rule, string message)
    {
        if (_found.Count < SchemaLimits.MaxIncompatibilities)
        {
            _found.Add(new(path.Format(MaxPathParts), rule, message));
        }
    }

    private sealed class FieldPath(FieldPath? parent, string name)
    {
        public FieldPath? Parent => parent;

        public string Format(int parts)
        {
            if (parent is null)
            {
                return name;
            }

            return parts == 1 ? $"...{name}" : $"{parent.Format(parts - 1)}.{name}";
        }
    }
}
