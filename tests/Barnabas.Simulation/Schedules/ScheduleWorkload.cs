using Barnabas.Base.Seams;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// The application behind the producers. It invents delayed records and actions, and sends verdicts for held records, either unprompted or
/// in response to checks. Owned by the simulator's thread.
/// </summary>
internal sealed class ScheduleWorkload(SimClock clock, Randomness random)
{
    /// <summary>The delay of the records that outlast a run, and so must be carried.</summary>
    public const long LongDelayMs = 3_600_000;

    /// <summary>A value of <c>max.message.bytes</c> that a large record exceeds, and no other record does.</summary>
    public const int LargeBytes = 700;

    /// <summary>The header that gives every record a unique number.</summary>
    public const string Serial = "serial";

    // The IDs of the held records that will get a verdict, per partition.
    private readonly List<string>[] _undecided = [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(_ => new List<string>())];
    private int _serial;

    /// <summary>Whether checks are ignored, as if every instance of the service were down.</summary>
    public bool AreCheckersDown { get; set; }

    /// <summary>Responds to a check with a verdict in a later batch.</summary>
    public void OnCheck(int partition, string id)
    {
        if (!AreCheckersDown && random.Chance(0.7))
        {
            _undecided[partition].Add(id);
        }
    }

    /// <summary>Usually sends a verdict for a parked record in a later batch, as an operator does.</summary>
    public void OnParked(int partition, string id)
    {
        if (random.Chance(0.8))
        {
            _undecided[partition].Add(id);
        }
    }

    /// <summary>Returns the records of the next batch for a partition.</summary>
    public TextRecord[] CreateBatch(int partition)
    {
        if (random.Chance(0.01))
        {
            // A burst exceeds the memory budget, and the leader caches the position of such a long batch.
            return [.. Enumerable.Range(0, 40).Select(_ => AddTime(new TextRecord(null, "v")).With(Serial, _serial++))];
        }

        var undecided = _undecided[partition];
        var records = Enumerable.Range(0, 1 + random.Next(5)).Select(_ => CreateRecord(undecided)).ToList();
        while (undecided.Count > 0 && random.Chance(0.75))
        {
            // Some records get several verdicts, which may contradict each other.
            var id = undecided[random.Next(undecided.Count)];
            if (random.Chance(0.8))
            {
                undecided.Remove(id);
            }

            var action =
                random.Chance(0.6) ? ScheduleHeaders.Commit
                : random.Chance(0.75) ? ScheduleHeaders.Rollback
                : ScheduleHeaders.Cancel;
            records.Insert(random.Next(records.Count + 1), CreateAction(id, action));
        }

        return [.. records.Select(record => record.With(Serial, _serial++))];
    }

    // Few names, so that actions often match several records.
    private TextRecord CreateRecord(List<string> undecided)
    {
        var (name, lasting) = ($"k{random.Next(12)}", $"long{random.Next(8)}");
        switch (random.Next(40))
        {
            case < 3:
                return CreateAction(name, ScheduleHeaders.Cancel);
            case < 5:
                return CreateAction(lasting, ScheduleHeaders.Cancel);
            case < 8:
                return AddTime(CreateNamed(name, CreateValue())).With(ScheduleHeaders.Action, ScheduleHeaders.Replace);
            case < 9:
                return CreateNamed(lasting, CreateValue())
                    .With(ScheduleHeaders.DelayMs, LongDelayMs)
                    .With(ScheduleHeaders.Action, ScheduleHeaders.Replace);
            case < 12:
                return CreateNamed(lasting, CreateValue()).With(ScheduleHeaders.DelayMs, LongDelayMs - random.Next(3));
            case < 15:
                var id = random.Chance(0.8) ? $"h{_serial}-{random.Next(1000)}" : name;
                if (random.Chance(0.5))
                {
                    undecided.Add(id);
                }

                return AddTime(CreateNamed(id, CreateValue())).With(ScheduleHeaders.Action, ScheduleHeaders.Hold);
            case < 16:
                return CreateAction(name, random.Chance(0.5) ? ScheduleHeaders.Commit : ScheduleHeaders.Rollback);
            case < 22:
                return AddTime(new TextRecord(null, CreateValue()));
            default:
                return AddTime(CreateNamed(random.Chance(0.5) ? name : $"u{_serial}", CreateValue()));
        }
    }

    private TextRecord CreateAction(string name, string action) => CreateNamed(name, null).With(ScheduleHeaders.Action, action);

    // With an ID, the key is that of other records, whose actions must not match.
    private TextRecord CreateNamed(string name, string? value) =>
        random.Chance(0.7) ? new TextRecord(name, value) : new TextRecord($"k{random.Next(12)}", value).With(ScheduleHeaders.Id, name);

    private string? CreateValue() =>
        random.Next(30) switch
        {
            0 => null,
            1 => $"v{_serial}{new string('x', LargeBytes)}",
            _ => $"v{_serial}{new string('x', random.Next(60))}",
        };

    // Times are coarse, so that many records are due together.
    private TextRecord AddTime(TextRecord record) =>
        random.Next(10) switch
        {
            < 3 => record,
            < 5 => record.With(ScheduleHeaders.DeliverAt, ((clock.WallMs / 1000) + random.Next(6) - 1) * 1000),
            < 6 => record.With(ScheduleHeaders.DelayLevel, 1 + random.Next(2)),
            _ => record.With(ScheduleHeaders.DelayMs, random.Next(7) * 500),
        };
}
