using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Checks;

/// <summary>
/// Validates the user's privileges. Where a statement has no effect, the check runs it, so that roles and wildcards count as they do
/// on the server. Owned by the session's thread.
/// </summary>
internal sealed class GrantChecks
{
    private readonly MySqlSession _session;
    private readonly string _account;

    public GrantChecks(MySqlSession session)
    {
        _session = session;
        var account = session.QueryValue("SELECT CURRENT_USER()")!;
        var at = account.LastIndexOf('@');
        _account = $"{SqlText.QuoteName(account[..at])}@{SqlText.QuoteName(account[(at + 1)..])}";
    }

    /// <summary>Returns the server's current binlog file and filters, or null if the user lacks the privilege.</summary>
    public List<string?[]>? TryReadBinlogStatus()
    {
        try
        {
            return _session.Query(
                !_session.IsMariaDb && _session.Version >= new Version(8, 2) ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS"
            );
        }
        catch (MySqlServerException error) when (error.Code == ErrorCodes.PrivilegeRequired)
        {
            return null;
        }
    }

    public IEnumerable<Finding> CheckReplication()
    {
        // Requesting the binlog would disconnect a running capture, so this privilege is looked up.
        var hasReplica = _session
            .Query("SHOW GRANTS")
            .Exists(row =>
                row[0]!.Split(" ON ", 2) is [var privileges, ['*', '.', '*', ..]]
                && privileges["GRANT ".Length..]
                    .Split(',', StringSplitOptions.TrimEntries)
                    .Any(name => name is "ALL PRIVILEGES" or "REPLICATION SLAVE" or "REPLICATION REPLICA")
            );
        if (!hasReplica)
        {
            yield return CreateFinding(true, "REPLICATION SLAVE", "*.*");
        }

        if (TryReadBinlogStatus() is null)
        {
            yield return CreateFinding(true, "REPLICATION CLIENT", "*.*");
        }
    }

    /// <summary>Validates the privileges with which a snapshot locks the tables of the databases.</summary>
    public IEnumerable<Finding> CheckLocks(IEnumerable<string> databases)
    {
        // The server checks privileges before it looks for the table, so a table that does not exist locks nothing.
        var absent = $"barnabas_{Guid.NewGuid():N}";
        foreach (var (index, database) in databases.Index())
        {
            var table = Catalog.Quote(new TableName(database, absent));
            if (index == 0 && !_session.IsMariaDb && GetErrorCode($"FLUSH TABLES {table} WITH READ LOCK") == ErrorCodes.PrivilegeRequired)
            {
                yield return CreateFinding(true, _session.Version >= new Version(8, 0, 23) ? "FLUSH_TABLES" : "RELOAD", "*.*");
            }

            if (GetErrorCode($"LOCK TABLES {table} READ") == ErrorCodes.DatabaseAccessDenied)
            {
                yield return CreateFinding(!_session.IsMariaDb, "LOCK TABLES", $"{SqlText.QuoteName(database)}.*");
            }
        }
    }

    public Finding CreateFinding(bool isError, string privilege, string target) =>
        new(isError, $"{_account} lacks the privilege {privilege} on {target}", $"GRANT {privilege} ON {target} TO {_account}");

    private int GetErrorCode(string sql)
    {
        try
        {
            _session.Execute(sql);
            return 0;
        }
        catch (MySqlServerException error) when (!error.IsTransient)
        {
            return error.Code;
        }
    }
}
