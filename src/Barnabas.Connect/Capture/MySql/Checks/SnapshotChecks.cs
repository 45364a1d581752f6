using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Checks;

/// <summary>Finds the tables that a snapshot cannot read. Stateless.</summary>
internal static class SnapshotChecks
{
    public static Dictionary<TableName, Finding> FindUnreadable(MySqlSession session, TableFilter filter, IReadOnlyList<TableName> tables)
    {
        var grants = new GrantChecks(session);
        var locks = tables
            .Select(table => table.Schema)
            .Distinct()
            .ToDictionary(database => database, database => session.IsMariaDb ? null : grants.CheckLocks([database]).FirstOrDefault());
        Dictionary<TableName, Finding> problems = [];
        foreach (var table in tables)
        {
            if ((Check(session, filter, grants, table) ?? locks[table.Schema]) is { } problem)
            {
                problems[table] = problem;
            }
        }

        return problems;
    }

    private static Finding? Check(MySqlSession session, TableFilter filter, GrantChecks grants, TableName table)
    {
        try
        {
            if (Catalog.IsOtherObject(session, table))
            {
                return null;
            }

            if (Catalog.Describe(session, table) is { IsReadable: true } definition)
            {
                return TableChecks.FindObstacles(definition, filter).Select(obstacle => new Finding(true, obstacle)).FirstOrDefault();
            }

            // Only the error distinguishes a table that the user cannot see from one that does not exist.
            session.Execute($"SELECT * FROM {Catalog.Quote(table)} LIMIT 0");
            return null;
        }
        catch (MySqlServerException error) when (Catalog.IsDenied(error))
        {
            return grants.CreateFinding(true, "SELECT", Catalog.Quote(table));
        }
        catch (MySqlServerException error) when (Catalog.IsMissing(error) || error.Code == ErrorCodes.LockWaitTimeout)
        {
            return null;
        }
    }
}
