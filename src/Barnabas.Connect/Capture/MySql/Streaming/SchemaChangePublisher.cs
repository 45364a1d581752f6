using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Statements;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>Converts the statements of a committed transaction into changes. Owned by the stream's thread.</summary>
internal sealed class SchemaChangePublisher(StreamContext context, TableLayouts layouts, IChangeSink sink)
{
    /// <summary>Publishes a DDL or TRUNCATE statement. The change already has the fields of its event.</summary>
    public void Publish(Change change, QueryEvent query, Statement statement)
    {
        change.MayHaveExisted = statement.MayHaveExisted;
        (change.Before, change.After, change.Sql, change.Thread, change.RowIndex) = (null, null, query.Sql, query.ThreadId, 0);
        var captured = statement.Tables.Where(context.PublishesDdl).ToList();
        switch (statement.Kind)
        {
            case StatementKind.Truncate:
                Write(change, captured[0], null);
                break;
            case StatementKind.DefineDatabase or StatementKind.DropDatabase:
                var dropped = statement.Kind == StatementKind.DropDatabase ? layouts.GetTables(statement.Tables[0].Schema) : [];
                dropped.ForEach(table => Remove(change, table));
                Write(change, statement.Tables[0], DdlKind.Other);
                break;
            case StatementKind.DropTable:
                foreach (var table in captured)
                {
                    Remove(change, table);
                    Write(change, table, DdlKind.DropTable);
                }

                break;
            case StatementKind.RenameTable:
                PublishRename(change, statement.Tables);
                break;
            case StatementKind.CreateTable:
                if (statement.ReplacesRows)
                {
                    Remove(change, captured[0]);
                }

                MarkChanged(captured[0]);
                Write(change, captured[0], DdlKind.CreateTable);
                break;
            default:
                foreach (var table in captured)
                {
                    MarkChanged(table);
                    Write(change, table, statement.Kind switch
                    {
                        StatementKind.CreateIndex => DdlKind.CreateIndex,
                        StatementKind.DropIndex => DdlKind.DropIndex,
                        _ => DdlKind.AlterTable,
                    });
                    if (statement.ReplacesRows && context.IsCaptured(table))
                    {
                        sink.RequestSnapshot(table, SnapshotCause.RowsChanged);
                    }
                }

                break;
        }
    }

    private void PublishRename(Change change, IReadOnlyList<TableName> pairs)
    {
        // One statement can move tables in a chain or a cycle, so only the final owner of each name matters.
        var origins = new Dictionary<TableName, TableName>();
        var vacated = new List<TableName>();
        var renames = pairs.Chunk(2).Select(pair => (pair[0], pair[1])).ToList();
        foreach (var (from, to) in renames)
        {
            if (!origins.Remove(from, out var origin))
            {
                vacated.Add(origin = from);
            }

            origins[to] = origin;
        }

        var omitted = origins.Where(entry => context.IsUnsafeSwap(entry.Value, entry.Key)).Select(entry => entry.Key).ToList();
        omitted.ForEach(table => sink.Warn(
            $"The capture omits the online schema change of {table}, because Canal's consumers could execute its rename after the later "
            + "rows of other partitions, and lose these rows. If a consumer executes DDL, alter its table yourself. "
            + $"The omitted rename is: {change.Sql}"));
        foreach (var (from, to) in omitted.Count > 0 ? [] : renames)
        {
            if (context.PublishesDdl(from) || context.PublishesDdl(to))
            {
                Write(change, context.PublishesDdl(to) ? to : from, DdlKind.RenameTable);
            }
        }

        vacated.FindAll(table => !origins.ContainsKey(table)).ForEach(table => Remove(change, table));
        foreach (var (table, origin) in origins.Where(entry => context.IsCaptured(entry.Key)))
        {
            layouts.MarkChanged(table);
            if (table != origin)
            {
                var lacksRows = omitted.Count == 0 && context.PublishesDdl(origin) && !context.IsCaptured(origin);
                sink.RequestSnapshot(table, lacksRows ? SnapshotCause.WorkingTableDelivered : SnapshotCause.TableReplaced);
            }
        }
    }

    private void MarkChanged(TableName table)
    {
        if (context.IsCaptured(table))
        {
            layouts.MarkChanged(table);
        }
    }

    // A later table with this name shares the topic, so the topic must show that the old rows are gone.
    private void Remove(Change change, TableName table)
    {
        if (!context.IsCaptured(table))
        {
            return;
        }

        layouts.Forget(table);
        var sql = change.Sql;
        (change.Sql, change.IsImpliedByDdl) = (null, true);
        Write(change, table, null);
        (change.Sql, change.IsImpliedByDdl) = (sql, false);
    }

    private void Write(Change change, TableName table, DdlKind? kind)
    {
        (change.Kind, change.Ddl) = (kind is null ? ChangeKind.Truncate : ChangeKind.Ddl, kind.GetValueOrDefault());
        change.Table = new Table(table, [], []);
        sink.WriteAsync(change).Wait();
    }
}
