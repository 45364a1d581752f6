using System.Numerics;
using System.Text;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The first event of a transaction or of a DDL statement.</summary>
internal readonly record struct GtidEvent
{
    /// <summary>The ID. It is meaningless if <see cref="IsAnonymous"/> is true.</summary>
    public Gtid Gtid { get; private init; }

    /// <summary>MySQL: whether the transaction was logged while <c>gtid_mode</c> was off.</summary>
    public bool IsAnonymous { get; private init; }

    /// <summary>MySQL: when the originating server committed, in microseconds since 1970. It is 0 if the event lacks the time.</summary>
    public long CommitMicros { get; private init; }

    /// <summary>MariaDB: whether one statement follows, without a commit event.</summary>
    public bool IsStandalone { get; private init; }

    /// <summary>MariaDB: whether the transaction ends with XA PREPARE.</summary>
    public bool IsXaPrepare { get; private init; }

    /// <summary>MariaDB: whether XA COMMIT or XA ROLLBACK follows.</summary>
    public bool IsXaCompletion { get; private init; }

    /// <summary>MariaDB: the XA transaction that is prepared or completed.</summary>
    public XaId? Xa { get; private init; }

    /// <summary>MariaDB: whether an ALTER follows that only started or was rolled back, as <c>binlog_alter_two_phase</c> logs it.</summary>
    public bool IsUncommittedAlter { get; private init; }

    /// <exception cref="BinlogException">The event is invalid.</exception>
    public static GtidEvent Parse(in BinlogEvent source)
    {
        try
        {
            var fields = new FieldReader(source.Body);
            return source.Type switch
            {
                EventType.MariaDbGtid => ReadMariaDb(ref fields, source.ServerId),
                EventType.TaggedGtid => ReadTagged(ref fields),
                _ => ReadMySql(ref fields, source.Type == EventType.AnonymousGtid),
            };
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(source, error);
        }
    }

    private static GtidEvent ReadMariaDb(ref FieldReader fields, uint serverId)
    {
        const int Standalone = 1,
            HasCommitId = 2,
            PreparedXa = 64,
            CompletedXa = 128,
            StartAlter = 2,
            RollbackAlter = 8;
        var number = fields.ReadUInt64();
        var domain = fields.ReadUInt32();
        var flags = fields.ReadByte();
        fields.ReadBytes((flags & HasCommitId) != 0 ? 8 : 0);
        return new GtidEvent
        {
            Gtid = new Gtid(domain, serverId, number),
            IsStandalone = (flags & Standalone) != 0,
            IsXaPrepare = (flags & PreparedXa) != 0,
            IsXaCompletion = (flags & CompletedXa) != 0,
            Xa = (flags & (PreparedXa | CompletedXa)) != 0 ? XaId.Read(ref fields, lengthBytes: 1) : null,
            IsUncommittedAlter = !fields.IsEmpty && (fields.ReadByte() & (StartAlter | RollbackAlter)) != 0,
        };
    }

    private static GtidEvent ReadMySql(ref FieldReader fields, bool isAnonymous)
    {
        const int LogicalClockBytes = 17,
            TimeBytes = 7;
        const ulong HasOriginalTime = 1UL << 55;
        fields.ReadByte();
        var source = new Guid(fields.ReadBytes(16), bigEndian: true);
        var number = fields.ReadUInt64();
        var time = 0UL;
        if (fields.Remaining.Length >= LogicalClockBytes + TimeBytes)
        {
            fields.ReadBytes(LogicalClockBytes);
            time = fields.ReadUnsigned(TimeBytes);
            time = (time & HasOriginalTime) != 0 ? fields.ReadUnsigned(TimeBytes) : time;
        }

        return new GtidEvent
        {
            Gtid = new Gtid(source, "", isAnonymous ? 0 : Validate(number)),
            IsAnonymous = isAnonymous,
            CommitMicros = (long)time,
        };
    }

    /// <summary>Reads MySQL's serialization format: a version, a size, the last mandatory field, then numbered fields in order.</summary>
    private static GtidEvent ReadTagged(ref FieldReader fields)
    {
        const ulong SourceField = 1,
            NumberField = 2,
            TagField = 3,
            ImmediateTimeField = 6,
            OriginalTimeField = 7;
        for (var i = 0; i < 3; i++)
        {
            ReadVariable(ref fields);
        }

        Span<byte> source = stackalloc byte[16];
        var number = 0UL;
        var tag = "";
        var time = 0UL;
        while (!fields.IsEmpty && ReadVariable(ref fields) is <= OriginalTimeField and var field)
        {
            if (field == SourceField)
            {
                foreach (ref var next in source)
                {
                    next = (byte)ReadVariable(ref fields);
                }

                continue;
            }

            // A signed field has its sign in the lowest bit, and a string starts with its length.
            var value = ReadVariable(ref fields);
            number = field == NumberField ? value >> 1 : number;
            tag = field == TagField ? Encoding.ASCII.GetString(fields.ReadBytes((long)value)).ToLowerInvariant() : tag;
            time = field is ImmediateTimeField or OriginalTimeField ? value : time;
        }

        return tag == "" || MySqlGtidSet.IsTag(tag)
            ? new GtidEvent { Gtid = new Gtid(new Guid(source, bigEndian: true), tag, Validate(number)), CommitMicros = (long)time }
            : throw new InvalidDataException("the GTID has an invalid tag");
    }

    /// <summary>Reads an integer whose first byte has one trailing 1 bit for each further byte.</summary>
    private static ulong ReadVariable(ref FieldReader fields)
    {
        var first = fields.ReadByte();
        var further = BitOperations.TrailingZeroCount(~first);
        return further == 8 ? fields.ReadUInt64() : (fields.ReadUnsigned(further) << (7 - further)) | (uint)(first >> (further + 1));
    }

    private static ulong Validate(ulong number) =>
        number is > 0 and <= MySqlGtidSet.MaxNumber ? number : throw new InvalidDataException($"the GTID has the number {number}");
}
