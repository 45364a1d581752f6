namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The codes with which a table map describes how a column is stored.</summary>
internal enum FieldType : byte
{
    TinyInt = 1,
    SmallInt = 2,
    Int = 3,
    Float = 4,
    Double = 5,
    OldTimestamp = 7,
    BigInt = 8,
    MediumInt = 9,
    Date = 10,
    OldTime = 11,
    OldDateTime = 12,
    Year = 13,
    VarChar = 15,
    Bit = 16,
    Timestamp = 17,
    DateTime = 18,
    Time = 19,
    CompressedBlob = 140,
    CompressedVarChar = 141,
    Vector = 242,
    Json = 245,
    Decimal = 246,
    Enum = 247,
    Set = 248,

    /// <summary>Every size of BLOB and TEXT.</summary>
    Blob = 252,

    /// <summary>CHAR and BINARY, and MariaDB's UUID, INET4 and INET6.</summary>
    Char = 254,

    Geometry = 255,
}
