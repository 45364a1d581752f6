using System.Diagnostics;

namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>The times at which the records of one topic were sent, acknowledged and read. Thread-safe.</summary>
/// <param name="clock">Returns the time in seconds.</param>
internal sealed class ProbeLedger(Func<double> clock)
{
    public const int Partitions = 3;

    private const int ValueBytes = 211,
        Digits = 10;

    /// <summary>A shorter silence at the end of an observation can be the normal interval between two records on a busy machine.</summary>
    private const double SilenceSeconds = 5;

    private readonly List<Entry> _entries = [];

    /// <summary>The monotonic time in seconds.</summary>
    public static double Now => Stopwatch.GetElapsedTime(0).TotalSeconds;

    /// <summary>The number of sends that have ended with an error.</summary>
    public int Failures => Copy().Count(entry => entry.HasFailed);

    /// <summary>Whether every send has ended.</summary>
    public bool IsSettled => Copy().All(entry => entry.HasFailed || entry.Acknowledged is not null);

    /// <summary>Returns the value of a record, which repeats its number, so that any change is visible.</summary>
    public static string CreateValue(int number) => string.Concat(Enumerable.Repeat($"{number:D10}", 22))[..ValueBytes];

    /// <summary>Registers the next record.</summary>
    public (int Partition, string Value) Add()
    {
        lock (_entries)
        {
            _entries.Add(new Entry(_entries.Count, clock()));
            return (_entries[^1].Number % Partitions, CreateValue(_entries[^1].Number));
        }
    }

    /// <summary>Returns whether values include an intact record of every partition.</summary>
    public static bool CoversAllPartitions(IEnumerable<string> values) =>
        values.Select(value => ParseNumber(value) % Partitions).OfType<int>().Distinct().Count() == Partitions;

    public void OnSent(string value, bool isAcknowledged) =>
        Update(value, entry => isAcknowledged ? entry with { Acknowledged = clock() } : entry with { HasFailed = true });

    public void OnRead(string value) => Update(value, entry => entry with { Read = entry.Read ?? clock() });

    /// <summary>Whether records were sent since a time, and all but the latest were acknowledged and read within two seconds.</summary>
    public bool IsHealthySince(double start)
    {
        var end = clock() - 2;
        return Copy().Where(entry => entry.Sent >= start && entry.Sent < end).ToList() is { Count: > 0 } due
            && due.TrueForAll(entry => entry.Acknowledged < entry.Sent + 2 && entry.Read < entry.Sent + 2);
    }

    /// <summary>Whether each partition has a record that was sent since a time, acknowledged and read.</summary>
    public bool HasServedSince(double start) =>
        Copy()
            .Where(entry => entry is { Acknowledged: not null, Read: not null } && entry.Sent >= start)
            .DistinctBy(entry => entry.Number % Partitions)
            .Count() == Partitions;

    /// <summary>Returns the longest times within a period in which a partition had no acknowledgement, and no new record.</summary>
    public (Period Writes, Period Reads) GetPauses(double start, double end)
    {
        Period GetLongest(Func<Entry, double?> getTime)
        {
            var partitions = Copy()
                .GroupBy(entry => entry.Number % Partitions, getTime)
                .Select(times =>
                    times.OfType<double>().Where(time => time > start && time < end).Append(start).Append(end).Order().ToList()
                )
                .ToList();
            return new(
                partitions.Max(times => times.Zip(times.Skip(1), (earlier, later) => later - earlier).Max()),
                IsUnfinished: partitions.Exists(times => end - times[^2] > SilenceSeconds)
            );
        }

        return (GetLongest(entry => entry.Acknowledged), GetLongest(entry => entry.Read));
    }

    /// <summary>Returns the p90 latency of the sends in a period, in seconds. A send without an acknowledgement lasts to its end.</summary>
    public double GetP90(double start, double end)
    {
        var sent = Copy().Where(entry => entry.Sent >= start && entry.Sent < end);
        var latencies = sent.Select(entry => Math.Min(entry.Acknowledged ?? end, end) - entry.Sent).Order().ToList();
        return latencies[latencies.Count * 9 / 10];
    }

    /// <summary>Compares the values of a replay with the acknowledged ones. A record whose send has failed may be stored or not.</summary>
    public (int Lost, int Duplicates) Audit(IReadOnlyCollection<string> stored) =>
        (
            Copy().Where(entry => entry.Acknowledged is not null).Select(entry => CreateValue(entry.Number)).Except(stored).Count(),
            stored.Count - stored.Distinct().Count()
        );

    private static int? ParseNumber(string value) =>
        value.Length == ValueBytes && int.TryParse(value.AsSpan(0, Digits), out var number) && value == CreateValue(number) ? number : null;

    private Entry[] Copy()
    {
        lock (_entries)
        {
            return [.. _entries];
        }
    }

    private void Update(string value, Func<Entry, Entry> change)
    {
        lock (_entries)
        {
            if (ParseNumber(value) is { } number)
            {
                _entries[number] = change(_entries[number]);
            }
        }
    }

    private readonly record struct Entry(int Number, double Sent, double? Acknowledged = null, double? Read = null, bool HasFailed = false);
}
