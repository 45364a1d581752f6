using System.Collections.Concurrent;
using System.Text;
using Barnabas.Histories.Model;

namespace Barnabas.Client.Tests.Histories;

/// <summary>Collects the history of one seed. Its clock is a counter, so every event has a distinct time. Any thread may use it.</summary>
internal sealed class HistoryLog
{
    private const int MaxExcerptLines = 300,
        MaxExcerptColumns = 240;

    private readonly ConcurrentQueue<Entry> _entries = new();
    private readonly ConcurrentQueue<(long At, string Text)> _notes = new();
    private long _clock;

    /// <summary>The open transaction of each producer, by client ID.</summary>
    public ConcurrentDictionary<string, string> Transactions { get; } = new();

    public long Now() => Interlocked.Increment(ref _clock);

    /// <summary>Adds an operation that ends now. One without a start time is instantaneous.</summary>
    public void Add(Entry entry)
    {
        var from = entry.From > 0 ? entry.From : Now();
        _entries.Enqueue(entry with { From = from, To = entry.To > 0 ? entry.To : Now() });
    }

    /// <summary>Records a fault or an error for the failure report.</summary>
    public void Note(string text) => _notes.Enqueue((Now(), text));

    /// <summary>Sends a record and adds its outcome. Never throws; returns the offset of an acknowledged record, or null.</summary>
    public async Task<long?> SendAsync(Producer<string, string> producer, TopicPartition partition, Entry send)
    {
        send = send with { From = Now(), Partition = send.Partition is "" ? $"{partition}" : send.Partition };
        try
        {
            var result = await producer.SendAsync(new(partition.Topic, "key", send.Value) { Partition = partition.Partition });
            Add(send with { Offset = result.Offset });
            return result.Offset;
        }
        catch (BarnabasException error)
        {
            // The checker relies on the client's message: a record that fails without this phrase must not be in the log.
            var isInDoubt = error.Message.Contains("may have been written", StringComparison.Ordinal);
            Add(send with { Result = isInDoubt ? Outcome.Unknown : Outcome.Failed, Error = error.Message });
            return null;
        }
    }

    /// <summary>
    /// Returns the history so far. A record that was acknowledged without an offset gets the offset at which it is stored, if any.
    /// </summary>
    public History ToHistory()
    {
        var stored = _entries
            .Where(entry => entry.Op == Operation.Final)
            .SelectMany(entry => entry.Records)
            .DistinctBy(seen => seen.Value)
            .ToDictionary(seen => seen.Value, seen => seen.Offset);
        return new([
            .. _entries.Select(entry =>
                entry is { Op: Operation.Send, Result: Outcome.Ok, Offset: < 0 }
                    ? entry with
                    {
                        Offset = stored.GetValueOrDefault(entry.Value, -1),
                    }
                    : entry
            ),
        ]);
    }

    /// <summary>Returns the operations and notes in order, one per line.</summary>
    public override string ToString() =>
        string.Join(
            '\n',
            _entries
                .Select(entry => (At: entry.To, Text: Describe(entry)))
                .Concat(_notes)
                .OrderBy(line => line.At)
                .Select(line => $"{line.At} {line.Text}")
        );

    /// <summary>
    /// Returns the lines of the observer and of the clients that a problem names, or of all clients if it names none. CI keeps no files, so
    /// a failure prints these lines. A long excerpt loses its middle.
    /// </summary>
    public string GetExcerpt(string problem)
    {
        var clients = _entries.Select(entry => entry.Who).Where(name => problem.Contains(name, StringComparison.Ordinal)).ToHashSet();
        var lines = ToString()
            .Split('\n')
            .Where(line =>
                clients.Count == 0 || (line.Split(' ') is [_, var name, ..] && (name == Scenario.Observer || clients.Contains(name)))
            )
            .Select(line => line[..Math.Min(line.Length, MaxExcerptColumns)])
            .ToArray();
        lines =
            lines.Length > MaxExcerptLines ? [.. lines.Take(MaxExcerptLines / 2), "...", .. lines.TakeLast(MaxExcerptLines / 2)] : lines;
        return string.Join('\n', lines);
    }

    private static string Describe(Entry entry) =>
        new StringBuilder()
            .AppendJoin(
                ' ',
                new[]
                {
                    entry.Who,
                    $"{entry.Op}",
                    $"{entry.Result}",
                    $"from={entry.From}",
                    entry.Txn,
                    entry.Value,
                    entry.CopyOf,
                    entry.Partition is "" ? "" : $"{entry.Partition}@{entry.Offset}",
                    string.Join(',', entry.Partitions),
                    string.Join(',', entry.Offsets.Select(entry => $"{entry.Key}@{entry.Value}")),
                    string.Join(',', entry.Records.Select(seen => $"{seen.Partition}@{seen.Offset}={seen.Value}")),
                    entry.Error,
                }.Where(part => part.Length > 0)
            )
            .ToString();
}
