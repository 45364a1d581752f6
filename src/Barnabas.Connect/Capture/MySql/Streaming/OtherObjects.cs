using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Statements;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>
/// Follows the views, sequences and temporary tables, which the statements of the binlog name in the same way as tables. Temporary tables
/// are in no catalog, so they are stored with the position. Owned by the stream's thread.
/// </summary>
internal sealed class OtherObjects(StreamContext context, TableLayouts layouts, IReadOnlyDictionary<string, byte[]> state, IChangeSink sink)
{
    private const string KeyPrefix = "temporary:";

    private readonly HashSet<TableName> _permanent =
    [
        .. context.InitialObjects.Where(item => item.Kind == ObjectKind.Other).Select(item => item.Name),
    ];

    private readonly HashSet<string> _temporary = [.. state.Keys.Where(key => key.StartsWith(KeyPrefix, StringComparison.Ordinal))];

    /// <summary>Applies a statement, and returns it without the objects that are not tables.</summary>
    public Statement Resolve(Statement statement, in BinlogEvent source, QueryEvent query)
    {
        if (statement.Objects is null && statement.Tables.Count == 0)
        {
            return statement;
        }

        var session = $"{KeyPrefix}{source.ServerId}:{query.ThreadId}:";
        foreach (var name in statement.Objects?.Names ?? [])
        {
            if (statement.Objects!.IsTemporary)
            {
                SetTemporary(session, name, statement.Objects.Exists);
            }
            else
            {
                _ = statement.Objects.Exists ? _permanent.Add(name) : _permanent.Remove(name);
            }
        }

        // A crash leaves the entries of its sessions, whose IDs are used again. The flag is therefore required where the server sets it.
        var isFlagged = source.IsThreadSpecific;
        bool IsTemporary(TableName name) => isFlagged && _temporary.Contains(session + Catalog.Quote(name));
        Statement Without(Func<TableName, bool> isOther) => statement with { Tables = [.. statement.Tables.Where(name => !isOther(name))] };
        switch (statement.Kind)
        {
            case StatementKind.RenameTable:
                return statement with { Tables = Rename(session, statement.Tables) };
            case StatementKind.CreateTable when !statement.MayHaveExisted:
                _permanent.Remove(statement.Tables[0]);
                return statement;
            case StatementKind.CreateTable:
                return Without(IsPermanent);
            case StatementKind.DropTable:
                var dropped = Without(IsPermanent);
                _permanent.ExceptWith(statement.Tables);
                return dropped;
            case StatementKind.RowChange:
                // A change of a view is a change of its table.
                return Without(IsTemporary);
            default:
                return Without(name => IsTemporary(name) || IsPermanent(name));
        }
    }

    // The first listing may be ahead of the stream, so a table that the stream knows takes precedence.
    private bool IsPermanent(TableName name) => _permanent.Contains(name) && !layouts.Contains(name);

    /// <summary>Moves the other objects, and returns the remaining pairs of an old and a new name.</summary>
    private List<TableName> Rename(string session, IReadOnlyList<TableName> pairs)
    {
        List<TableName> tables = [];
        HashSet<TableName> vacated = [];
        foreach (var (from, to) in pairs.Chunk(2).Select(pair => (pair[0], pair[1])))
        {
            if (_temporary.Contains(session + Catalog.Quote(from)))
            {
                SetTemporary(session, from, false);
                SetTemporary(session, to, true);
            }
            else if (IsPermanent(from) || (IsPermanent(to) && !layouts.Contains(from)))
            {
                _permanent.Add(to);
                vacated.Add(from);
                vacated.Remove(to);
            }
            else
            {
                _permanent.Remove(to);
                tables.AddRange(from, to);
            }
        }

        _permanent.ExceptWith(vacated);
        return tables;
    }

    private void SetTemporary(string session, TableName name, bool exists)
    {
        var key = session + Catalog.Quote(name);
        if (exists ? _temporary.Add(key) : _temporary.Remove(key))
        {
            sink.SetState(key, exists ? [1] : null);
        }
    }
}
