using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Snapshots;

/// <summary>
/// Avoids the two races in which MariaDB reports a wrong position for a consistent snapshot. A snapshot that lacks a change before its
/// position would undo that change. Stateless; blocks.
/// </summary>
internal static class MariaDbSnapshot
{
    private const int Attempts = 20,
        EqualReads = 20,
        MaxReads = 2000;

    /// <summary>Returns whether the server has a prepared XA transaction, or has committed one since it started.</summary>
    public static bool UsesXa(MySqlSession session) => IsAnyPrepared(session) || CountCommits(session) != "0";

    /// <summary>
    /// Starts the snapshot while no XA transaction commits to the tables, because the position includes an XA COMMIT before its rows
    /// are visible.
    /// </summary>
    /// <exception cref="MySqlServerException">The tables must be locked, and they are busy or the user may not lock them.</exception>
    public static void Start(MySqlSession session, IReadOnlyList<TableName> tables, Func<MySqlSession> openSession, WarningLog warnings)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            // A commit that overlaps the start is either listed as prepared, or begins later and is counted.
            var commits = CountCommits(session);
            var isAnyPrepared = IsAnyPrepared(session);
            session.Execute(SnapshotView.StartStatement);
            if (tables.Count == 0 || (!isAnyPrepared && CountCommits(session) == commits))
            {
                return;
            }
        }

        using var locker = openSession();
        try
        {
            Lock(locker, tables);
        }
        catch (MySqlServerException error) when (Catalog.IsDenied(error) || error.Code == ErrorCodes.LockWaitTimeout)
        {
            var databases = string.Join(", ", tables.Select(table => $"{SqlText.QuoteName(table.Schema)}.*").Distinct());
            warnings.Warn(
                "A snapshot must lock its tables while XA transactions are prepared or committing. "
                    + (
                        Catalog.IsDenied(error)
                            ? $"Grant the capture's user LOCK TABLES on {databases}."
                            : "The tables are busy. If this persists, resolve any abandoned transaction that XA RECOVER lists."
                    )
            );
            throw;
        }

        session.Execute(SnapshotView.StartStatement);

        // The response proves that the locks were not released early.
        locker.Execute("UNLOCK TABLES");
    }

    /// <summary>
    /// Returns the snapshot's position once many reads in a row agree, because a concurrent SHOW STATUS can put the position of its own
    /// session into the result.
    /// </summary>
    /// <exception cref="IOException">The reads do not agree.</exception>
    public static (string File, long Offset) ReadPosition(MySqlSession session)
    {
        var (last, equal) = (("", 0L), 0);
        for (var read = 0; read < MaxReads; read++)
        {
            var status = session
                .Query("SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")
                .ToDictionary(row => row[0]!, row => row[1]!, StringComparer.OrdinalIgnoreCase);
            var position = (status["binlog_snapshot_file"], long.Parse(status["binlog_snapshot_position"]));
            (last, equal) = (position, position == last ? equal + 1 : 1);
            if (equal == EqualReads)
            {
                return position;
            }
        }

        throw new IOException("MariaDB reports changing positions for one snapshot; make other clients run SHOW STATUS less often");
    }

    private static bool IsAnyPrepared(MySqlSession session) => session.Query("XA RECOVER FORMAT='SQL'").Count > 0;

    private static string? CountCommits(MySqlSession session) => session.Query("SHOW GLOBAL STATUS LIKE 'Com_xa_commit'")[0][1];

    private static void Lock(MySqlSession locker, IReadOnlyList<TableName> tables)
    {
        // A prepared transaction whose session has ended holds only InnoDB's locks, which LOCK TABLES takes only without autocommit.
        locker.Execute(SnapshotView.ShortLockWait);
        locker.Execute("SET SESSION autocommit=0, innodb_table_locks=ON, innodb_lock_wait_timeout=0");
        var statement = $"LOCK TABLES {string.Join(", ", tables.Select(table => $"{Catalog.Quote(table)} READ"))}";
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                locker.Execute($"{statement} NOWAIT");
                return;
            }
            catch (MySqlServerException error) when (error.Code == ErrorCodes.LockWaitTimeout)
            {
                Thread.Sleep(5);
            }
        }

        // Waiting can make an application's transaction fail with a deadlock, but tables that are never idle leave no other way.
        locker.Execute(statement);
    }
}
