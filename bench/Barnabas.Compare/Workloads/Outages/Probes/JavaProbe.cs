namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>The probe of Kafka's Java clients, which run in Probe.java. Thread-safe.</summary>
/// <param name="folder">The folder with the compiled class.</param>
/// <param name="java">The command of a JVM.</param>
internal sealed class JavaProbe(string folder, string[] java) : Probe("java", Metric.JavaWrites, Metric.JavaReads)
{
    /// <inheritdoc/>
    protected override Action<int, string> Connect(Endpoint endpoint, string group)
    {
        string[] arguments = [endpoint.Servers, Topic, group, endpoint.CaFile ?? ""];
        var process = new ChildProcess([.. java, "-Xmx256m", "-XX:TieredStopAtLevel=1", "Probe", .. arguments], folder, OnLine);
        return (partition, value) =>
        {
            try
            {
                process.Input.WriteLine($"{partition} {value}");
            }
            catch (IOException error)
            {
                throw new IOException($"the Java probe has exited:\n{process.RecentOutput}", error);
            }
        };
    }

    private void OnLine(string line)
    {
        switch (line.Split(' '))
        {
            case ["read", var value]:
                Ledger.OnRead(value);
                break;
            case [("acknowledged" or "failed") and var result, var value]:
                Ledger.OnSent(value, result == "acknowledged");
                break;
        }
    }
}
