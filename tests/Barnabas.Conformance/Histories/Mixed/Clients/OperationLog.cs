using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>The operations of a round's clients. Safe for any thread.</summary>
internal sealed class OperationLog(RunMonitor monitor)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        IgnoreReadOnlyProperties = true,
    };

    private readonly ConcurrentQueue<Entry> _entries = new();
    private readonly ConcurrentDictionary<string, (Entry Entry, string Key)> _sends = new();
    private int _instances;

    public RunMonitor Monitor => monitor;

    public long NowUs => monitor.NowUs;

    public IEnumerable<Entry> Entries => _entries.Concat(_sends.Values.Select(send => send.Entry));

    /// <summary>Returns a new name for an instance of a client.</summary>
    public string CreateName(string client) => $"{client}/{Interlocked.Increment(ref _instances)}";

    /// <summary>Adds an operation that completes now. Without a start time, it also starts now.</summary>
    public void Add(Entry entry) => _entries.Enqueue(entry with { From = entry.From > 0 ? entry.From : NowUs, To = NowUs });

    /// <summary>Adds a send, or replaces it when its outcome is known.</summary>
    public void SetSend(Entry send, string key) => _sends[send.Value] = (send with { To = NowUs }, key);

    public string GetKey(Entry send) => _sends[send.Value].Key;

    /// <summary>Returns how many operations of a kind have succeeded.</summary>
    public int Count(Operation operation) => _entries.Count(entry => entry.Op == operation && entry.Result == Outcome.Ok);

    /// <summary>Writes all operations as JSON lines.</summary>
    public void Save(string file) =>
        File.WriteAllLines(file, Entries.OrderBy(entry => entry.To).Select(entry => JsonSerializer.Serialize(entry, Json)));
}
