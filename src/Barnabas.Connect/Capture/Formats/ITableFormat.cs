using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Renders the changes of one version of a table, from fragments that it computes once.</summary>
internal interface ITableFormat
{
    /// <summary>Writes the records of a row change.</summary>
    /// <param name="change">The change.</param>
    /// <param name="kind">The change's kind, or a delete or an insert for one half of a primary-key change.</param>
    /// <param name="fields">The columns of the row images.</param>
    /// <param name="target">Receives the records.</param>
    void WriteRow(Change change, ChangeKind kind, Field[] fields, in RecordTarget target);

    /// <summary>Writes the record of a truncation or a DDL statement.</summary>
    void WriteStatement(Change change, in RecordTarget target);
}
