using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Finds the columns of PostgreSQL that Debezium converts, and that a capture publishes as text. Stateless.</summary>
internal static class TextColumnCheck
{
    public static IEnumerable<Finding> Run(Table table) =>
        from column in table.Columns
        let value = column.Element ?? column
        where !column.IsExcluded && value.Type == ColumnType.Text
        where
            value.TypeText.Split('(')[0].Split('.')[^1]
                is "hstore"
                    or "point"
                    or "geometry"
                    or "geography"
                    or "vector"
                    or "halfvec"
                    or "sparsevec"
        select new Finding(
            IsError: false,
            $"{table.Name}.{column.Name} has the type {column.TypeText}, which Debezium converts, "
                + "but the capture publishes as PostgreSQL's text"
        );
}
