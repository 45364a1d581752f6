using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>A statement in the binlog: a transaction boundary, DDL, or a change that was logged as a statement.</summary>
/// <param name="Database">The session's default database, or empty.</param>
/// <param name="Sql">The statement. Bytes that are invalid in the client's character set, as in a binary literal, are U+FFFD.</param>
/// <param name="ThreadId">The ID of the connection that ran the statement.</param>
/// <param name="SqlMode">The bits of the session's <c>sql_mode</c>.</param>
/// <param name="ErrorCode">The error with which the statement ended after it had changed something, or 0.</param>
internal readonly record struct QueryEvent(string Database, string Sql, uint ThreadId, ulong SqlMode, int ErrorCode)
{
    private const int LoadFieldsBytes = 13;

    /// <exception cref="BinlogException">The event is invalid, or its character set is not supported.</exception>
    public static QueryEvent Parse(in BinlogEvent source, Collations collations)
    {
        try
        {
            var fields = new FieldReader(source.Body);
            var thread = fields.ReadUInt32();
            fields.ReadUInt32();
            var (databaseLength, error, statusLength) = (fields.ReadByte(), fields.ReadUInt16(), fields.ReadUInt16());
            fields.ReadBytes(source.Type == EventType.ExecuteLoadQuery ? LoadFieldsBytes : 0);
            var (mode, collation) = ReadStatus(new FieldReader(fields.ReadBytes(statusLength)));
            var database = Encoding.UTF8.GetString(fields.ReadBytes(databaseLength + 1)[..^1]);
            using var inflated = source.Type == EventType.CompressedQuery ? new ByteWriter() : null;
            var sql = inflated is null ? fields.Remaining : Zlib.Inflate(fields.Remaining, inflated).Span;
            return new QueryEvent(database, Decode(sql, collation, collations, source.Position), thread, mode, error);
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(source, error);
        }
    }

    private static string Decode(ReadOnlySpan<byte> sql, int? collation, Collations collations, long position)
    {
        if (sql.SequenceEqual("BEGIN"u8))
        {
            return "BEGIN";
        }

        // The servers accept only client character sets in which SQL's syntax is ASCII.
        if (collation is null || Ascii.IsValid(sql))
        {
            return Encoding.UTF8.GetString(sql);
        }

        var set = collations.GetCharacterSet(collation.Value);
        return set.IsSupported
            ? set.GetString(sql)
            : throw new BinlogException($"the statement at offset {position} has the unsupported {set.Description}");
    }

    /// <summary>Reads the session variables up to the client's collation. A variable has no length, so an unknown one ends them.</summary>
    private static (ulong SqlMode, int? Collation) ReadStatus(FieldReader status)
    {
        const byte Flags = 0, SqlMode = 1, AutoIncrement = 3, CharacterSets = 4, Catalog = 6;
        ulong mode = 0;
        while (!status.IsEmpty)
        {
            switch (status.ReadByte())
            {
                case Flags or AutoIncrement:
                    status.ReadUInt32();
                    break;
                case SqlMode:
                    mode = status.ReadUInt64();
                    break;
                case Catalog:
                    status.ReadBytes(status.ReadByte());
                    break;
                case CharacterSets:
                    return (mode, status.ReadUInt16());
                default:
                    return (mode, null);
            }
        }

        return (mode, null);
    }
}
