using Barnabas.Base.Seams;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Conformance.Schedules;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Schedules and cancels delayed records, and checks their releases. Owned by its client thread, and then by the round.</summary>
internal sealed class DelayedWorkload(string bootstrap, RoundTopics topics, RunMonitor monitor, Randomness random)
{
    /// <summary>The start of the names of the records that wait during the promotion.</summary>
    public const string WaitingPrefix = Prefix + "waiting-";

    private const string Prefix = "delayed-";
    private const int WaitingMs = 6_000,
        DistantMs = 86_400_000;

    private readonly Dictionary<string, (long NotBeforeMs, int MinReleases, int MaxReleases)> _expected = [];
    private readonly List<string> _distant = [];
    private int _timelyCancels,
        _flushes;

    /// <summary>The number of cancels that were acknowledged before the due time. Any thread may read it.</summary>
    public int TimelyCancels => Volatile.Read(ref _timelyCancels);

    /// <summary>How often all records that the client had sent were acknowledged. Any thread may read it.</summary>
    public int Flushes => Volatile.Read(ref _flushes);

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Whether a record of the target was released from the schedule topic.</summary>
    public static bool IsDelayed(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    public void Write(ClientThread thread)
    {
        using var producer = TextProducer.Create(TextProducer.Rdkafka, bootstrap, topics.Later);
        var toCancel = new Queue<string>();
        while (thread.Pause(250))
        {
            Schedule(producer, Prefix, random.Next(500));
            Schedule(producer, Prefix, random.Next(4_000));
            toCancel.Enqueue(Schedule(producer, Prefix, 500 + random.Next(3_500)));

            // A cancel follows its record by a second, so a fault can separate them, and some cancels are late.
            var name = toCancel.Count > 4 ? toCancel.Dequeue() : null;
            if (name is not null)
            {
                producer.Send(name, "cancel", "barnabas.action=cancel");
            }

            Flush(producer);
            Interlocked.Increment(ref _flushes);
            if (name is not null)
            {
                var isTimely = NowMs < _expected[name].NotBeforeMs;
                _expected[name] = (_expected[name].NotBeforeMs, 0, isTimely ? 0 : 1);
                Interlocked.Add(ref _timelyCancels, isTimely ? 1 : 0);
            }
        }
    }

    /// <summary>Schedules records that never become due. They start the log, so the broker must carry them before it can trim.</summary>
    public void SendDistantRecords()
    {
        using var producer = TextProducer.Create(TextProducer.Rdkafka, bootstrap, topics.Later);
        for (var i = 0; i < 8; i++)
        {
            _distant.Add(Schedule(producer, $"{Prefix}distant-", DistantMs));
        }

        Flush(producer);
    }

    /// <summary>Requires that each cluster still lists each distant record once, and then cancels those records.</summary>
    public void CancelDistantRecords(params MixedCluster[] clusters)
    {
        foreach (var lines in clusters.Select(cluster => List(cluster).Split('\n')))
        {
            _distant.ForEach(name => Assert.Single(lines, line => line.Contains($"\"{name}\"", StringComparison.Ordinal)));
        }

        using var producer = TextProducer.Create(TextProducer.Rdkafka, bootstrap, topics.Later);
        foreach (var name in _distant)
        {
            producer.Send(name, "cancel", "barnabas.action=cancel");
            _expected[name] = (_expected[name].NotBeforeMs, 0, 0);
        }

        Flush(producer);
    }

    /// <summary>Schedules records that are due after the promotion, unless the host is slow.</summary>
    public void SendWaitingRecords()
    {
        using var producer = TextProducer.Create(TextProducer.Rdkafka, bootstrap, topics.Later);
        for (var i = 0; i < 10; i++)
        {
            Schedule(producer, WaitingPrefix, WaitingMs);
        }

        Flush(producer);
    }

    /// <summary>Waits until the cluster's schedule topic lists no record.</summary>
    public void WaitUntilReleased(MixedCluster cluster) => monitor.Until(() => List(cluster).Length == 0);

    /// <summary>Requires that each record was released once and not early, unless it was cancelled. Returns the releases.</summary>
    public int Check(List<FinalRead> target)
    {
        var releases = target.SelectMany(read => read.Records).Where(record => IsDelayed(record.Name)).ToLookup(record => record.Name);
        Assert.Empty(releases.Select(release => release.Key).Except(_expected.Keys));
        foreach (var (name, (notBeforeMs, min, max)) in _expected)
        {
            var count = releases[name].Count();
            Assert.True(count >= min && count <= max, $"{name} was released {count} times, but {min} to {max} releases are permitted");
            foreach (var release in releases[name])
            {
                Assert.True(release.TimestampMs >= notBeforeMs, $"{name} was released {notBeforeMs - release.TimestampMs} ms early");
            }
        }

        return releases.Count;
    }

    private static void Flush(TextProducer producer)
    {
        producer.Flush();
        Assert.Empty(producer.Failures);
    }

    private string List(MixedCluster cluster) => cluster.Run("schedule", "list", topics.Later, "-o", "jsonl");

    private string Schedule(TextProducer producer, string prefix, int delayMs)
    {
        var (name, dueMs) = ($"{prefix}{_expected.Count}", NowMs + delayMs);
        _expected.Add(name, (dueMs, 1, 1));
        producer.Send(name, name, random.Chance(0.5) ? $"barnabas.delay.ms={delayMs}" : $"barnabas.deliver.at={dueMs}");
        return name;
    }
}
