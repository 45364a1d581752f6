using Barnabas.Broker.Metrics.Statistics;
using Barnabas.Broker.Network;

namespace Barnabas.Tests.Broker.Metrics;

/// <summary>Tests the rings, series and limits that store the history of a broker.</summary>
public sealed class HistoryTests
{
    private const int Step = Series.StepMs,
        Hour = 3_600_000;
    private const long Start = 500_000L * Hour;

    [Fact]
    public void Ring_agrees_with_a_dictionary_despite_gaps_and_clock_changes()
    {
        var random = new Random(7);
        for (var run = 0; run < 200; run++)
        {
            var (ring, model, slot) = (new SampleRing(Step, capacity: 40), new Dictionary<long, float>(), 100_000L);
            for (var i = 0; i < 200; i++)
            {
                slot += random.Next(20) == 0 ? random.Next(-50, 50) : 1;
                var value = i < run % 60 ? 1 : random.Next(3);
                ring.Set(slot, model[slot] = value);
                model = model.Where(each => each.Key <= slot && each.Key > slot - 40).ToDictionary();
                for (var read = slot - 45; read < slot + 5; read++)
                {
                    Assert.True(model.GetValueOrDefault(read, float.NaN).Equals(ring.Get(read)));
                }
            }

            Assert.InRange(ring.AllocatedCount, 0, 40);
        }
    }

    [Fact]
    public void Constant_ring_allocates_no_values()
    {
        var ring = new SampleRing(Step, capacity: 100);
        Enumerable.Range(1, 1000).ToList().ForEach(slot => ring.Set(slot, 7));
        Assert.Equal((0, 7, float.NaN), (ring.AllocatedCount, ring.Get(901), ring.Get(900)));
    }

    [Theory]
    [InlineData(false, 2.5), InlineData(true, 5)]
    public void Old_values_are_kept_at_a_coarser_resolution_for_seven_days(bool keepsPeaks, double expected)
    {
        var series = new Series(Retention.Node, keepsPeaks);
        var endMs = Start + (8 * 24L * Hour);
        for (var timeMs = Start; timeMs < endMs; timeMs += Step)
        {
            series.Add(timeMs, timeMs + Step, timeMs / Step % 6);
        }

        Assert.Equal((5, 4, 5), (series.Read(endMs, Step), series.Read(endMs - Step, Step), series.Read(endMs - 3000, 1000)));
        Assert.Equal(expected, series.Read(endMs - (7 * Hour), Step));
        Assert.Equal(expected, series.Read(endMs - (167L * Hour), Hour / 2));
        Assert.Equal(double.NaN, series.Read(endMs - (169L * Hour), Hour / 2));
    }

    [Fact]
    public void Late_sample_fills_its_steps_and_a_long_pause_is_a_gap()
    {
        var series = new Series(Retention.Node);
        series.Add(Start, Start + (2 * Step), 1);
        series.Add(Start + (2 * Step), Start + (6 * Step), 2);
        Assert.Equal(
            [1, 1, double.NaN, double.NaN, double.NaN, 2],
            Enumerable.Range(1, 6).Select(i => series.Read(Start + (i * Step), Step))
        );
    }

    [Fact]
    public void Name_beyond_the_limit_has_gaps_until_it_is_requested()
    {
        var table = new HistoryTable(width: 1, maxRecorded: 2);
        void Sample(int step)
        {
            foreach (var name in new[] { "idle", "a", "b", "c" })
            {
                table.GetOrAdd(name, Start, Start);
                table.Add(name, Start + ((step - 1) * Step), Start + (step * Step), name == "idle" ? 0 : step);
            }
        }

        double[] Read(string name) => [.. Enumerable.Range(0, 3).Select(step => table.Find(name)!.Read(0, Start + (step * Step), Step))];
        Sample(1);
        table.OnRequested("a", Start + Step, 0);
        table.OnRequested("c", Start + Step, 0);
        Sample(2);

        Assert.Equal([double.NaN, 0, 0], Read("idle"));
        Assert.Equal([double.NaN, 1, 2], Read("a"));
        Assert.Equal([double.NaN, double.NaN, double.NaN], Read("b"));
        Assert.Equal([double.NaN, double.NaN, 2], Read("c"));
        Assert.Equal(["b", "c"], table.All.Where(each => each.Value.IsLimited).Select(each => each.Key));
        Assert.Equal(2, table.All.Count(each => each.Value.Series is not null));
    }

    [Fact]
    public void Name_that_is_idle_for_a_day_releases_its_series()
    {
        var table = new HistoryTable(width: 1, maxRecorded: 1);
        var history = table.GetOrAdd("a", Start, Start);
        for (var timeMs = Start; timeMs < Start + (25 * Hour); timeMs += Step)
        {
            table.Add("a", timeMs, timeMs + Step, timeMs == Start ? 1 : 0);
        }

        Assert.Equal((null, false, 0), (history.Series, history.IsLimited, history.Read(0, Start + (2 * Hour), Step)));
    }

    [Fact]
    public void Connection_rates_cover_only_recent_requests()
    {
        const long Second = 1_000_000;
        var activity = new ConnectionActivity(0, 0);
        for (var second = 0; second < 35; second++)
        {
            activity.Count(bytesIn: second < 20 ? 5000 : 100, bytesOut: 10, second * Second);
        }

        Assert.Equal(new ConnectionRates(1, 100, 10), activity.GetRates(35 * Second));
        Assert.Equal(default, activity.GetRates(60 * Second));
    }
}
