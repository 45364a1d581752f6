using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>Stops a capture that would otherwise publish a column which may have excluded values under another name. Stateless.</summary>
internal static class UncertainExclusion
{
    /// <summary>Compares two definitions of a table, between which columns may have been renamed without the capture's knowledge.</summary>
    /// <remarks>
    /// A new excluded column does not prove where the values are. It explains a missing column only if the previous definition
    /// <paramref name="isSuperseded"/>, because the comparison with its direct successor has then settled that rename.
    /// </remarks>
    /// <exception cref="ConnectException">An excluded column has disappeared, and a column that is not excluded has appeared.</exception>
    public static void Compare(
        TableFilter filter,
        TableName table,
        IReadOnlyList<string> previous,
        IReadOnlyList<string> current,
        bool isSuperseded = false
    )
    {
        var missing = previous
            .Except(current, StringComparer.OrdinalIgnoreCase)
            .Select(column => filter.FindEntry(table, column))
            .OfType<NamePattern>()
            .ToList();
        var added = current.Except(previous, StringComparer.OrdinalIgnoreCase).ToLookup(column => filter.FindEntry(table, column) is null);
        if (missing.Count > (isSuperseded ? added[false].Count() : 0) && added[true].Any())
        {
            throw CreateError(missing[0], table, added[true]);
        }
    }

    /// <summary>Returns the error for columns of which one may have the values that an entry excludes.</summary>
    public static ConnectException CreateError(NamePattern entry, TableName table, IEnumerable<string> columns) =>
        new(
            $"The entry '{entry.Text}' of columns.exclude cannot be followed through a schema change: the excluded values may now be in "
                + $"{string.Join(" or ", columns.Select(column => $"{table}.{column}"))}. Add each such column to columns.exclude. If a "
                + "column has other values, you can remove it from the list again once the capture has published a row of the table."
        );
}
