namespace Barnabas.Connect.Capture.Rows;

/// <summary>The type of a column. It determines how a <see cref="Row"/> stores the column's values.</summary>
internal enum ColumnType : byte
{
    /// <summary>PostgreSQL's boolean, as the integer 0 or 1. MySQL's TINYINT(1) is an <see cref="Integer"/>.</summary>
    Boolean,

    /// <summary>An integer. If the column is unsigned, the 64 bits are a <see cref="ulong"/>.</summary>
    Integer,

    /// <summary>
    /// ASCII bytes such as <c>-12.50</c>, without an exponent or padding zeros, and with the column's scale if it has one.
    /// PostgreSQL also has <c>NaN</c>, <c>Infinity</c> and <c>-Infinity</c>.
    /// </summary>
    Decimal,

    /// <summary>A <see cref="float"/>, widened to a double. A format narrows it before rendering. It may be NaN or infinite.</summary>
    Float32,

    /// <summary>A double. It may be NaN or infinite.</summary>
    Float64,

    /// <summary>UTF-8 bytes. PostgreSQL's enums and unknown types, and MariaDB's INET4 and INET6, are text too.</summary>
    Text,

    /// <summary>Raw bytes. BINARY(n) is padded with zeros to n bytes.</summary>
    Binary,

    /// <summary>A JSON document as UTF-8 bytes.</summary>
    Json,

    /// <summary>The 36 lowercase ASCII characters of a UUID.</summary>
    Uuid,

    /// <summary>Bytes: a little-endian SRID of 4 bytes, followed by the well-known binary (WKB) form.</summary>
    Geometry,

    /// <summary>A <see cref="CivilTime"/> at midnight, or an infinity.</summary>
    Date,

    /// <summary>DATETIME or PostgreSQL's timestamp: a <see cref="CivilTime"/> in no time zone, or an infinity.</summary>
    DateTime,

    /// <summary>MySQL's TIMESTAMP or PostgreSQL's timestamptz: a <see cref="CivilTime"/> in UTC, or an infinity.</summary>
    Timestamp,

    /// <summary>An integer of microseconds, which may be negative or exceed a day.</summary>
    Time,

    /// <summary>PostgreSQL's timetz: an integer of microseconds since midnight in UTC, less than a day.</summary>
    TimeWithZone,

    /// <summary>An integer: 0, or 1901 to 2155.</summary>
    Year,

    /// <summary>An <see cref="Rows.Interval"/>, or an infinity.</summary>
    Interval,

    /// <summary>MySQL's ENUM: an integer index into <see cref="Column.Labels"/> from 1. The invalid value 0 is the empty string.</summary>
    Enum,

    /// <summary>MySQL's SET: an integer mask, whose lowest bit is the first of <see cref="Column.Labels"/>.</summary>
    Set,

    /// <summary>MySQL's BIT(n): an unsigned integer of <see cref="Column.Length"/> bits.</summary>
    Bit,

    /// <summary>PostgreSQL's bit and varbit: the ASCII digits 0 and 1, with the most significant bit first.</summary>
    BitString,

    /// <summary>An array of <see cref="Column.Element"/>. An element of a multidimensional array is itself an array.</summary>
    Array,
}
