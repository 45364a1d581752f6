using System.Buffers;
using Barnabas.Client.Reading;

namespace Barnabas.App.Records;

/// <summary>
/// Reads JSON records: one per line, or indented over several lines as rpk and jq print them. Skips transaction markers, and records that a
/// log dump marks as uncommitted. Used by one caller.
/// </summary>
/// <param name="maxBytes">The maximum size of an object.</param>
internal sealed class JsonRecordReader(int maxBytes)
{
    private readonly ArrayBufferWriter<byte> _object = new();

    /// <summary>The number of skipped records of aborted transactions.</summary>
    public long Aborted { get; private set; }

    /// <summary>The number of skipped records of transactions without a marker.</summary>
    public long Unresolved { get; private set; }

    /// <summary>Returns the next record; null at the end of the file.</summary>
    /// <exception cref="InvalidDataException">The input is not a record.</exception>
    public async ValueTask<PlainRecord?> ReadAsync(InputFile file, CancellationToken cancellationToken)
    {
        while (await file.ReadAsync(cancellationToken).ConfigureAwait(false) is { } line)
        {
            if (InputFile.IsBlank(line.Span))
            {
                continue;
            }

            var text = line.Span.TrimEnd(" \t"u8) is [(byte)'{']
                ? await ReadIndentedAsync(file, cancellationToken).ConfigureAwait(false)
                : line;
            try
            {
                var (record, kind) = JsonRecordParser.Parse(text);
                if (kind == JsonRecordKind.Record)
                {
                    return record;
                }

                Aborted += kind == JsonRecordKind.Aborted ? 1 : 0;
                Unresolved += kind == JsonRecordKind.Unresolved ? 1 : 0;
            }
            catch (FormatException exception)
            {
                throw file.Fail(exception.Message);
            }
        }

        return null;
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadIndentedAsync(InputFile file, CancellationToken cancellationToken)
    {
        var first = file.Line;
        _object.ResetWrittenCount();
        _object.Write("{"u8);
        while (_object.WrittenCount <= maxBytes && await file.ReadAsync(cancellationToken).ConfigureAwait(false) is { } line)
        {
            _object.Write("\n"u8);
            _object.Write(line.Span);
            if (line.Span is [(byte)'}', ..])
            {
                return _object.WrittenMemory;
            }
        }

        throw new InvalidDataException($"{file.Name}, line {first}: the object that starts here is not closed; write one object per line");
    }
}
