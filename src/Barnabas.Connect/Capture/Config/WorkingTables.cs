using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Recognizes the tables into which online schema change tools copy the rows of another table. Stateless.</summary>
internal static partial class WorkingTables
{
    public static bool Contains(TableName table) =>
        ToolName().IsMatch(table.Name) || (table.Schema == "repack" && RepackName().IsMatch(table.Name));

    /// <summary>Returns the table that a working table copies, or null if its name does not show that.</summary>
    public static TableName? FindOriginal(TableName table) =>
        OriginalName().Match(table.Name) is { Success: true } match ? new TableName(table.Schema, match.Groups["name"].Value) : null;

    // pt-online-schema-change adds underscores until a name is free. Other tools add a timestamp.
    [GeneratedRegex(
        @"\A(_+(?<name>.+)_(new|old)|_(?<name>.+?)(_[0-9]{14})?_(gho|ghc|ghk|del|chkpnt)"
            + @"|(lhmn|lhma(_[0-9]+){7}|__osc_[a-z]+)_(?<name>.+))\z",
        RegexOptions.Singleline
    )]
    private static partial Regex OriginalName();

    // gh-ost, pt-online-schema-change and Spirit; Vitess; LHM; OnlineSchemaChange; pg-osc.
    [GeneratedRegex(@"\A(_.+_(gho|ghc|ghk|del|new|old|chkpnt)\z|_.+_vrepl\z|_vt_|lhm[an]_|__osc_|pgosc_)", RegexOptions.Singleline)]
    private static partial Regex ToolName();

    [GeneratedRegex(@"\A(table|log)_[0-9]+\z")]
    private static partial Regex RepackName();
}
