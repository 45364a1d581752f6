using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Recognizes the tables into which online schema change tools copy the rows of another table. Stateless.</summary>
internal static partial class WorkingTables
{
    public static bool Contains(TableName table) =>
        ToolName().IsMatch(table.Name) || (table.Schema == "repack" && RepackName().IsMatch(table.Name));

    // gh-ost, pt-online-schema-change and Spirit; Vitess; LHM; OnlineSchemaChange; pg-osc.
    [GeneratedRegex(@"\A(_.+_(gho|ghc|ghk|del|new|old|chkpnt)\z|_.+_vrepl\z|_vt_|lhm[an]_|__osc_|pgosc_)", RegexOptions.Singleline)]
    private static partial Regex ToolName();

    [GeneratedRegex(@"\A(table|log)_[0-9]+\z")]
    private static partial Regex RepackName();
}
