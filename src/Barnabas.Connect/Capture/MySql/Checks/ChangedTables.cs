using System.Collections.Concurrent;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Checks;

/// <summary>
/// Repeats the checks of the tables that appear or change during a session. Owned by the calls that list tables; the stream calls
/// <see cref="Add"/>.
/// </summary>
internal sealed class ChangedTables(CaptureSettings settings, WarningLog warnings)
{
    private readonly ConcurrentQueue<TableName> _changed = new();
    private HashSet<TableName>? _checked;

    /// <summary>The errors as of the last listing.</summary>
    public IReadOnlyList<Finding> Errors { get; private set; } = [];

    public void Add(TableName table) => _changed.Enqueue(table);

    /// <summary>Checks the listed tables that are new, have changed or had an error, and logs the findings.</summary>
    public void Check(MySqlSession session, List<TableName> listed)
    {
        // The start of the capture has logged the findings of the first listing.
        var isFirst = _checked is null;
        var known = _checked ?? [];
        while (_changed.TryDequeue(out var table))
        {
            known.Remove(table);
        }

        known.ExceptWith(Errors.Select(error => error.Table).OfType<TableName>());
        _checked = [.. listed];
        var tables = listed.FindAll(table => !known.Contains(table));
        if (tables.Count > 0 || Errors.Count > 0)
        {
            string[] databases = [.. (Errors.Count > 0 ? listed : tables).Select(table => table.Schema).Distinct()];
            List<Finding> findings = [.. TableChecks.Check(session, settings, new GrantChecks(session), tables, databases)];
            foreach (var finding in isFirst ? [] : findings.Except(Errors))
            {
                warnings.Warn(finding.ToString());
            }

            Errors = findings.FindAll(finding => finding.IsError);
        }
    }
}
