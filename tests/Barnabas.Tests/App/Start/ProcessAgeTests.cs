using Barnabas.App.Start;

namespace Barnabas.Tests.App.Start;

public sealed class ProcessAgeTests
{
    [Fact]
    public void Age_counts_from_process_start_and_is_never_negative()
    {
        const string Stat = "7 (a b) c) S 1 7 7 0 -1 4194560 100 0 0 0 1 2 0 0 20 0 5 0 527333 1000 20 1 1 1";
        Assert.Equal(670, ProcessAge.GetElapsedMs(Stat, 5274.0));

        // A container can report its own uptime instead of the host's.
        Assert.Equal(0, ProcessAge.GetElapsedMs(Stat, 12.5));
    }

    [Fact]
    public void Age_matches_the_current_process()
    {
        var before = (DateTime.Now - System.Diagnostics.Process.GetCurrentProcess().StartTime).TotalMilliseconds;
        Assert.InRange(ProcessAge.GetMs(), before - 1500, double.MaxValue);
    }
}
