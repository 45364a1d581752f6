namespace Barnabas.Connect.Capture.Sources;

/// <summary>A problem that <c>capture check</c> reports as <c>error: PROBLEM; run: SQL</c>.</summary>
/// <param name="IsError">True if the capture cannot run, and false for a warning.</param>
/// <param name="Problem">What is wrong, with the value and without a final period, such as <c>binlog_format is MIXED</c>.</param>
/// <param name="Sql">The statement that fixes the problem, if one exists.</param>
internal sealed record Finding(bool IsError, string Problem, string? Sql = null)
{
    /// <summary>
    /// True for an error that a running capture survives, such as a table that cannot be captured. It prevents only the first start.
    /// </summary>
    public bool IsTolerable { get; init; }

    /// <summary>The table whose check found the problem, if the source repeats that check.</summary>
    public Rows.TableName? Table { get; init; }

    public override string ToString() => Sql is null ? Problem : $"{Problem}; run: {Sql}";
}
