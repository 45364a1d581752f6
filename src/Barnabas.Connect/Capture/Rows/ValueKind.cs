namespace Barnabas.Connect.Capture.Rows;

/// <summary>What a slot of a <see cref="Row"/> holds.</summary>
internal enum ValueKind : byte
{
    /// <summary>The image lacks the column, as an old row of PostgreSQL does outside the replica identity.</summary>
    Absent,

    Null,

    /// <summary>An unchanged TOAST value that PostgreSQL did not send. It must never be rendered as null.</summary>
    Unavailable,

    Integer,
    Double,
    Bytes,
    CivilTime,
    Interval,
    Array,

    /// <summary>PostgreSQL's <c>infinity</c> in a date, timestamp or interval.</summary>
    PositiveInfinity,

    /// <summary>PostgreSQL's <c>-infinity</c> in a date, timestamp or interval.</summary>
    NegativeInfinity,
}
