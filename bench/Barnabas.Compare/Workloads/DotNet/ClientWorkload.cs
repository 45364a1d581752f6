namespace Barnabas.Compare.Workloads.DotNet;

/// <summary>Compares Barnabas.Client with Confluent.Kafka. The CPU time is the client's. Owned by the main thread.</summary>
internal sealed class ClientWorkload(string name, string title, ClientTask task, int valueBytes, string confluentSetting = "")
    : Workload(name, title, new BrokerSetup("client") { Peer = "Confluent" })
{
    private static readonly TopicSet Stored = new("stored", Topics: 1, PartitionsPerTopic: 1);

    /// <inheritdoc/>
    public override int Rounds => 5;

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        // Unlike the load generator, an application runs with tiered compilation.
        string[] command = ["env", "DOTNET_TieredCompilation=1", "dotnet", contender.ClientDriver, ClientDriver.Command];
        contender.Keep(new CommandProcess(command, contender.Broker.Folder));
        contender.Keep(new ScratchTopics(contender, Name, topics: 1, partitionsPerTopic: 1));
        Stored.Create(contender.Port);
        if (task == ClientTask.Consume)
        {
            Loads.Produce(contender.Broker, Stored, new(valueBytes, 64_000 / valueBytes, 1), contender.Scaled(ScratchTopics.CapacityBytes));
        }
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) =>
        Usage
            .Repeat(contender.Seconds, seconds =>
                task == ClientTask.Consume
                    ? Pass(contender, Stored, seconds, Stored.WaitUntilServed(contender.Port)[0])
                    : contender.Get<ScratchTopics>().Write((topic, bytes) => Pass(contender, topic, seconds, bytes / valueBytes))
            )
            .Throughput;

    /// <inheritdoc/>
    public override void CleanUp(Contender contender)
    {
        contender.Get<ScratchTopics>().Delete();
        Stored.Delete(contender.Broker);
    }

    private Usage Pass(Contender contender, TopicSet topic, double seconds, long records)
    {
        var (driver, firstOffset) = (contender.Get<CommandProcess>(), topic.WaitUntilServed(contender.Port)[0]);
        var pass = new ClientPass(
            contender.IsPeer,
            task,
            contender.Broker.Address,
            topic.GetName(0),
            valueBytes,
            seconds,
            records,
            confluentSetting
        );
        driver.Call(System.Text.Json.JsonSerializer.Serialize(pass));
        var usage = Usage.Measure(driver.Process.CpuSeconds, valueBytes, () => (long)driver.Call("run")[0]);
        driver.Call("close");

        // The producer has sent one record before the measurement.
        var stored = topic.WaitUntilServed(contender.Port)[0] - firstOffset - 1;
        return task == ClientTask.Consume || stored == usage.Records
            ? usage
            : throw new InvalidOperationException($"the client sent {usage.Records} records, but the broker stored {stored}");
    }
}
