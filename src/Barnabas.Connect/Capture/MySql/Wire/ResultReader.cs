using System.Text;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>
/// Streams the rows of a query in the text protocol, without allocation per row. Owned by the thread that uses the session, which can run
/// no other statement until the last row is read.
/// </summary>
internal sealed class ResultReader : IDisposable
{
    private const int MaxColumns = 4096;
    private const byte Null = 0xFB;

    private readonly MySqlSession _session;
    private readonly (int Start, int Length)[] _values;
    private ReadOnlyMemory<byte> _row;

    /// <summary>Reads the response to a query up to its first row.</summary>
    internal ResultReader(MySqlSession session)
    {
        _session = session;
        try
        {
            // The request for a local file starts with 0xFB, which is not a valid count.
            var names = new string[new FieldReader(session.ReadPacket().Span).ReadPacked(MaxColumns, "the number of columns")];
            for (var i = 0; i < names.Length; i++)
            {
                var definition = new FieldReader(session.ReadPacket().Span);
                for (var skipped = 0; skipped < 4; skipped++)
                {
                    definition.ReadPackedBytes();
                }

                names[i] = Encoding.UTF8.GetString(definition.ReadPackedBytes());
            }

            if (names.Length > 0 && !IsEnd(session.ReadPacket().Span))
            {
                throw new InvalidDataException("the column definitions have no end marker");
            }

            ColumnNames = names;
            _values = new (int, int)[names.Length];
            IsComplete = names.Length == 0;
        }
        catch (InvalidDataException error)
        {
            throw session.Fail(error);
        }
    }

    /// <summary>The names of the columns. Empty for a statement without a result.</summary>
    public IReadOnlyList<string> ColumnNames { get; }

    /// <summary>Whether the server has sent the whole result, or an error.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>A value of the current row, valid until <see cref="Next"/>. Empty for NULL.</summary>
    public ReadOnlySpan<byte> this[int column] => _row.Span.Slice(_values[column].Start, Math.Max(_values[column].Length, 0));

    public bool IsNull(int column) => _values[column].Length < 0;

    public string? GetString(int column) => IsNull(column) ? null : Encoding.UTF8.GetString(this[column]);

    /// <summary>Moves to the next row. Returns false after the last row.</summary>
    /// <exception cref="MySqlServerException">The statement failed while it ran.</exception>
    /// <exception cref="IOException">The connection failed.</exception>
    public bool Next()
    {
        if (IsComplete)
        {
            return false;
        }

        // An error also ends the result.
        IsComplete = true;
        _row = _session.ReadPacket();
        if (IsEnd(_row.Span))
        {
            return false;
        }

        IsComplete = false;
        try
        {
            var fields = new FieldReader(_row.Span);
            for (var i = 0; i < _values.Length; i++)
            {
                var length = fields.Remaining is [Null, ..] ? -fields.ReadBytes(1).Length : fields.ReadPackedBytes().Length;
                _values[i] = (_row.Length - fields.Remaining.Length - Math.Max(length, 0), length);
            }

            return fields.IsEmpty ? true : throw new InvalidDataException("a row has more values than its result has columns");
        }
        catch (InvalidDataException error)
        {
            throw _session.Fail(error);
        }
    }

    /// <summary>Closes the session if rows remain, because the protocol cannot cancel a result.</summary>
    public void Dispose()
    {
        if (!IsComplete)
        {
            _session.Dispose();
        }
    }

    // A row starts with the same byte if its first value has 16 MiB or more.
    private static bool IsEnd(ReadOnlySpan<byte> packet) => packet is [0xFE, ..] && packet.Length < 9;
}
