using System.Collections.Concurrent;
using System.Text;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Stores the partitions whose rows the stream has delivered before any listing has shown them. If the next listing lacks such a partition,
/// its rows are gone. The stream adds entries, and the calls that list tables remove them.
/// </summary>
/// <remarks>The value of an entry is a key of <see cref="KnownPartitions"/>. Its own key also has the transaction.</remarks>
internal sealed class StreamedPartitions(QueryConnection connection, IReadOnlyDictionary<string, byte[]> state)
{
    private const string Prefix = "streamed/";

    private readonly ConcurrentDictionary<string, byte[]> _entries = new(
        state.Where(entry => entry.Key.StartsWith(Prefix, StringComparison.Ordinal))
    );

    public void Add(string partition, long transactionId, IChangeSink sink)
    {
        string key = $"{Prefix}{transactionId}/{partition}";
        sink.SetState(key, _entries[key] = Encoding.ASCII.GetBytes(partition));
    }

    /// <summary>Returns the keys whose transactions a later listing sees. A commit is streamed before it is visible.</summary>
    public async Task<List<string>> ListVisibleAsync(CancellationToken cancellationToken)
    {
        if (_entries.IsEmpty)
        {
            return [];
        }

        List<string[]> rows = await connection.QueryAsync(
            $"""
            SELECT key FROM unnest(ARRAY[{string.Join(", ", _entries.Keys.Select(SqlText.Literal))}]) key,
                CAST(split_part(key, '/', 2) AS xid) id, pg_current_snapshot() s
            WHERE age(id) > age(pg_snapshot_xmax(s)::xid) AND NOT EXISTS (SELECT FROM pg_snapshot_xip(s) running WHERE running::xid = id)
            """,
            cancellationToken
        );
        return rows.ConvertAll(row => row[0]);
    }

    /// <summary>Forgets an entry, and returns its partition. The caller removes the entry from the state.</summary>
    public string Take(string key)
    {
        _entries.TryRemove(key, out byte[]? partition);
        return Encoding.ASCII.GetString(partition!);
    }
}
