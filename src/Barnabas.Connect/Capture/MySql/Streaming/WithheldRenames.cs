using System.Text;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>
/// The tables that consumers still have, although the database has given them a working name. A cut-over can span several transactions,
/// so the renames are stored with the position, at most one for each captured name. Owned by the stream's thread.
/// </summary>
internal sealed class WithheldRenames
{
    private const string KeyPrefix = "withheld:";

    private readonly Dictionary<TableName, TableName> _targets = [];
    private readonly IChangeSink _sink;

    public WithheldRenames(StreamContext context, IReadOnlyDictionary<string, byte[]> state, IChangeSink sink)
    {
        _sink = sink;
        foreach (var (key, value) in state.Where(entry => entry.Key.StartsWith(KeyPrefix, StringComparison.Ordinal)))
        {
            var names = Encoding.UTF8.GetString(value).Split('\0');
            var table = new TableName(names[0], names[1]);

            // The first release keeps an entry while it passes the end of the cut-over. That entry would later remove a live table.
            if (context.IsCaptured(table) && context.HasFingerprint)
            {
                _targets[table] = new TableName(names[2], names[3]);
            }
            else
            {
                sink.SetState(key, null);
                sink.Warn(
                    $"The capture discards the withheld rename of {table}, because the table is no longer captured or an earlier version "
                        + "has run. If that rename was not part of an online schema change, consumers still have the table's former rows."
                );
            }
        }
    }

    public bool Contains(TableName table) => _targets.ContainsKey(table);

    /// <summary>Returns the renames from or to a name. An empty table name stands for the whole database.</summary>
    public List<(TableName From, TableName To)> Find(TableName name) =>
        [
            .. _targets
                .Where(entry => entry.Key == name || entry.Value == name || (name.Name == "" && entry.Key.Schema == name.Schema))
                .Select(entry => (entry.Key, entry.Value)),
        ];

    public void Add(TableName from, TableName to)
    {
        _targets[from] = to;
        _sink.SetState(KeyPrefix + Catalog.Quote(from), Encoding.UTF8.GetBytes($"{from.Schema}\0{from.Name}\0{to.Schema}\0{to.Name}"));
    }

    public void Remove(TableName table)
    {
        if (_targets.Remove(table))
        {
            _sink.SetState(KeyPrefix + Catalog.Quote(table), null);
        }
    }
}
