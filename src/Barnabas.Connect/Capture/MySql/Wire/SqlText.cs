using System.Text;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>Quotes names and values for SQL statements. The results mean the same in every <c>sql_mode</c>. Stateless.</summary>
internal static class SqlText
{
    public static string QuoteName(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    /// <summary>Returns a string literal. It is hexadecimal if the text has a character whose escape depends on <c>sql_mode</c>.</summary>
    public static string QuoteString(string text) =>
        text.AsSpan().ContainsAny('\\', '\0')
            ? $"_utf8mb4 X'{Convert.ToHexString(Encoding.UTF8.GetBytes(text))}'"
            : $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}
