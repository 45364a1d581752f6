using System.Globalization;

namespace Barnabas.Base.Text;

/// <summary>Formats counts for messages. Stateless.</summary>
public static class Plural
{
    /// <summary>Returns text such as <c>1 row</c> or <c>2,000 rows</c>.</summary>
    /// <param name="count">The count.</param>
    /// <param name="noun">A singular noun whose plural ends in <c>s</c>.</param>
    public static string Format(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");
}
