using System.Text;
using Barnabas.Base.Text;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Snapshots;

/// <summary>Parses the text format of COPY: one line for each row, with tabs between escaped values. Owned by the pipeline.</summary>
internal sealed class SnapshotReader(Stream rows, CallGuard guard, TableLayout layout, KeyOrder order) : ISnapshotReader
{
    private readonly MessageBuffer _value = new();
    private readonly Range[] _fields = new Range[layout.Table.Columns.Length];
    private readonly Row _row = new();
    private MessageBuffer _line = new();
    private MessageBuffer _nextLine = new();
    private Task? _nextRead;
    private int _length;
    private int _nextLength;

    public required Change Current { get; init; }

    public long? EstimatedRows { get; init; }

    public async ValueTask<bool> MoveNextAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Task read = _nextRead ?? ReadLineAsync();
        await (read.IsCompletedSuccessfully ? read : guard.RunAsync(read, isConnecting: false, cancellationToken));
        _value.Trim(_length);
        (_line, _nextLine, _length, _nextLength, _nextRead) = (_nextLine, _line, _nextLength, _length, null);
        if (_length > 0)
        {
            ParseLine();
        }

        return _length > 0;
    }

    public bool TryPrefetch()
    {
        guard.Track(_nextRead ??= ReadLineAsync());
        return _nextRead.IsCompleted;
    }

    public string GetKey() => order.Encode(layout.Table.Key.Select(ordinal => Encoding.UTF8.GetString(Unescape(_fields[ordinal]))));

    /// <summary>The view's connection cancels an unfinished COPY when it closes.</summary>
    public ValueTask DisposeAsync() => default;

    /// <summary>The server sends each row as one message, and a read never continues into the next message.</summary>
    private async Task ReadLineAsync()
    {
        _nextLine.Trim(_nextLength);
        _nextLength = 0;
        do
        {
            int count = await rows.ReadAsync(_nextLine.GetFree(_nextLength), guard.Token);
            if (count == 0)
            {
                await rows.DisposeAsync();
                return;
            }

            _nextLength += count;
        } while (_nextLine.Bytes[_nextLength - 1] != '\n');
    }

    private void ParseLine()
    {
        ReadOnlySpan<byte> line = _line.Bytes.AsSpan(0, _length - 1);
        if (line.Contains((byte)'\n') || line.Count((byte)'\t') != Math.Max(_fields.Length - 1, 0))
        {
            throw new ConnectException(
                $"A row of table {layout.Table.Name} at position {new LsnPosition(Current.Lsn)} does not have "
                    + $"{Plural.Format(_fields.Length, "column")}. Add the table to tables.exclude, and report the problem."
            );
        }

        _row.Reset(_fields.Length);
        for (int i = 0, start = 0; i < _fields.Length; i++)
        {
            int end = i == _fields.Length - 1 ? line.Length : start + line[start..].IndexOf((byte)'\t');
            _fields[i] = start..end;
            start = end + 1;
            if (!layout.IsNeeded(i))
            {
                continue;
            }

            if (line[_fields[i]].SequenceEqual(@"\N"u8))
            {
                _row.SetNull(i);
            }
            else
            {
                layout.Parse(Unescape(_fields[i]), _row, i, Current.Lsn);
            }
        }

        Current.After = _row;
    }

    /// <summary>Copies a value, because the parser may overwrite it and <see cref="GetKey"/> needs the line.</summary>
    private Span<byte> Unescape(Range field)
    {
        ReadOnlySpan<byte> text = _line.Bytes.AsSpan(field);
        while (_value.Bytes.Length < text.Length)
        {
            _value.GetFree(_value.Bytes.Length);
        }

        Span<byte> value = _value.Bytes;
        int length = 0;
        for (int escape; (escape = text.IndexOf((byte)'\\')) >= 0 && escape + 1 < text.Length; text = text[(escape + 2)..])
        {
            text[..escape].CopyTo(value[length..]);
            length += escape;
            value[length++] = (byte)(
                (char)text[escape + 1] switch
                {
                    'b' => '\b',
                    'f' => '\f',
                    'n' => '\n',
                    'r' => '\r',
                    't' => '\t',
                    'v' => '\v',
                    var other => other,
                }
            );
        }

        text.CopyTo(value[length..]);
        return value[..(length + text.Length)];
    }
}
