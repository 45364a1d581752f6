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

    public void Add(TableName table) => _changed.Enqueue(table);

    /// <summary>Logs the findings of the listed tables that are new or have changed since the previous listing.</summary>
    public void Check(MySqlSession session, List<TableName> listed)
    {
        var known = _checked ?? [.. listed];
        while (_changed.TryDequeue(out var table))
        {
            known.Remove(table);
        }

        _checked = [.. listed];
        if (listed.FindAll(table => !known.Contains(table)) is { Count: > 0 } tables)
        {
            foreach (var finding in TableChecks.Check(session, settings, new GrantChecks(session), tables))
            {
                warnings.Warn(finding.ToString());
            }
        }
    }
}
