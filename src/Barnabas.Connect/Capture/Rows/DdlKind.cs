namespace Barnabas.Connect.Capture.Rows;

/// <summary>The kind of a DDL statement.</summary>
internal enum DdlKind : byte
{
    /// <summary>A statement that concerns no single table, such as CREATE DATABASE.</summary>
    Other,

    CreateTable,
    AlterTable,
    DropTable,

    /// <summary>RENAME TABLE or ALTER TABLE … RENAME. The change names the new table.</summary>
    RenameTable,

    CreateIndex,
    DropIndex,
}
