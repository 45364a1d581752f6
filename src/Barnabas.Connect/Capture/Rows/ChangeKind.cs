namespace Barnabas.Connect.Capture.Rows;

/// <summary>What a <see cref="Change"/> describes.</summary>
internal enum ChangeKind : byte
{
    /// <summary>A row of a snapshot.</summary>
    Read,

    Insert,
    Update,
    Delete,

    /// <summary>All rows of a table were removed, or a snapshot is about to replace them.</summary>
    Truncate,

    /// <summary>A schema change other than TRUNCATE.</summary>
    Ddl,
}
