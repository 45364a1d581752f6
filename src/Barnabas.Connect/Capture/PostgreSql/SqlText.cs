using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>Quotes names and values for PostgreSQL's SQL. Stateless.</summary>
internal static class SqlText
{
    public static string Quote(string identifier) => $"\"{identifier.Replace("\"", "\"\"")}\"";

    public static string Quote(TableName table) => $"{Quote(table.Schema)}.{Quote(table.Name)}";

    /// <summary>Returns a string constant whose meaning does not depend on <c>standard_conforming_strings</c>.</summary>
    public static string Literal(string text) => $"{(text.Contains('\\') ? "E" : "")}'{text.Replace("\\", "\\\\").Replace("'", "''")}'";

    /// <summary>Returns an array of object identifiers (OIDs).</summary>
    public static string OidArray(IEnumerable<uint> oids) => $"'{{{string.Join(',', oids)}}}'::oid[]";

    /// <summary>Returns the OID that a decimal text contains.</summary>
    public static uint ParseOid(string text) => uint.Parse(text, provider: null);

    /// <summary>Returns the condition that a snapshot sees a transaction, given expressions for its 32-bit ID and the snapshot.</summary>
    public static string IsVisible(string id, string snapshot) =>
        $"age({id}) > age(pg_snapshot_xmax({snapshot})::xid) "
        + $"AND NOT EXISTS (SELECT FROM pg_snapshot_xip({snapshot}) running WHERE running::xid = {id})";
}
