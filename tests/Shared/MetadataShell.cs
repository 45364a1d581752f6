namespace Barnabas.Shared;

/// <summary>Runs Kafka's metadata shell, which takes over the terminal and so needs its own process. Stateless.</summary>
internal static class MetadataShell
{
    private const int MaxRuns = 20;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>Asserts that a command prints a text for a snapshot or a segment of the metadata log.</summary>
    public static void AssertOutput(string text, string file, params string[] command)
    {
        var shown = "";
        var hasHung = false;

        // The shell uses the image that it has loaded so far, which may be empty on a busy host.
        for (var runs = 0; runs < MaxRuns && !shown.Contains(text, StringComparison.Ordinal); runs++)
        {
            try
            {
                shown = Command
                    .Run(ApacheKafka.Launcher, ["metadata-shell", "--snapshot", file, .. command], limit: Limit)
                    .Succeeded()
                    .Text;
            }
            catch (TimeoutException e) when (!hasHung)
            {
                hasHung = true;
                TestContext.Current.TestOutputHelper?.WriteLine($"flaky: Kafka's metadata shell was started again: {e.Message}");
            }
        }

        Assert.Contains(text, shown, StringComparison.Ordinal);
    }
}
