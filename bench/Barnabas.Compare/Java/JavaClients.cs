namespace Barnabas.Compare.Java;

/// <summary>The records of a run of the Java clients, and their latencies if the rate was fixed.</summary>
internal readonly record struct ClientResult(long Records, double P50Ms, double P99Ms);

/// <summary>
/// Controls Kafka's Java clients through Driver.java. The JVM starts on first use, and runs one load at a time. Owned by the main thread.
/// </summary>
/// <param name="folder">The working directory.</param>
/// <param name="launcher">The words before the command.</param>
internal sealed class JavaClients(string folder, params string[] launcher) : IDisposable
{
    private CommandProcess? _process;

    /// <summary>Whether clients have been opened and not closed.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>The warm-up of the current JVM, or null if it has had none.</summary>
    public WarmUp? WarmUp { get; set; }

    /// <summary>The running JVM.</summary>
    public ChildProcess Process => _process?.Process ?? throw new InvalidOperationException("the Java clients have not been started");

    /// <summary>Compiles the Java sources into a folder once, and returns the command of a JVM that runs there.</summary>
    public static string[] Compile(string folder)
    {
        var java = BrokerProgram.GetJava();
        if (!File.Exists(Path.Combine(folder, "Driver.class")))
        {
            var sources = Directory.GetFiles(Path.Combine(BrokerProgram.RepositoryRoot, "bench/Barnabas.Compare/Java"), "*.java");
            string[] checks = ["-Xlint:all,-path,-classfile", "-Werror", "-proc:none"];
            ChildProcess.Run([$"{java[0]}c", "-J-XX:TieredStopAtLevel=1", .. checks, "-cp", java[^1], "-d", ".", .. sources], folder);
        }

        return java;
    }

    /// <summary>Connects the clients. It returns when groups are stable, and each producer has written to each partition.</summary>
    public void Open(Contender contender, BrokerSetup setup, TopicSet topics, ClientShape shape)
    {
        static string Prefix(string prefix, string settings) =>
            string.Join(' ', settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(setting => prefix + setting));

        var servers = string.Join(',', contender.Nodes.Select(node => $"127.0.0.1:{(setup.UsesTls ? node.GetPort("SSL") : node.Port)}"));
        var common = $"bootstrap.servers={servers} {(setup.UsesTls ? $"security.protocol=SSL {Certificates.TrustSettings}" : "")}";

        // A share group has the name of its topics, so that the workload can configure it.
        var group = shape.Reading switch
        {
            Reading.Group => $"group.id={Guid.NewGuid()}",
            Reading.Share => $"group.id={topics.Prefix}",
            _ => "",
        };
        IsOpen = true;
        Call(
            $"open prefix={topics.Prefix} topics={topics.Topics} partitions={topics.PartitionsPerTopic} size={shape.ValueBytes} "
                + $"producers={shape.Producers} consumers={shape.Consumers} reading={shape.Reading} keys={shape.HasKeys} "
                + $"rate={(shape.Rate == 0 ? 0 : contender.Scaled(shape.Rate))} "
                + $"{Prefix("producer.", $"{common} {shape.ProducerSettings}")} {Prefix("consumer.", $"{common} {group}")}"
        );
    }

    /// <summary>Starts the load, which ends after a time or a number of records.</summary>
    public void Start(double seconds = 86_400, long records = long.MaxValue) => Call($"start {seconds} {records}");

    /// <summary>Waits until the load has ended, all records are acknowledged, and a consumer group has received them.</summary>
    public ClientResult Finish()
    {
        var values = Call("finish");
        return new ClientResult((long)values[0], values[1], values[2]);
    }

    /// <summary>Ends the load now, and waits like <see cref="Finish"/>.</summary>
    public ClientResult Stop()
    {
        Call("stop");
        return Finish();
    }

    /// <summary>Runs the load, and measures the brokers meanwhile.</summary>
    public (Usage Usage, ClientResult Result) Measure(Contender contender, int valueBytes, double seconds, long records = long.MaxValue)
    {
        ClientResult result = default;
        var usage = Usage.Measure(contender.CpuSeconds, valueBytes, () =>
        {
            Start(seconds, records);
            result = Finish();
            return result.Records;
        });
        return (usage, result);
    }

    /// <summary>Writes one record to every partition, and waits for the acknowledgements.</summary>
    public void Sweep() => Call("sweep");

    /// <summary>Disconnects the clients.</summary>
    public void Close()
    {
        Call("close");
        IsOpen = false;
    }

    /// <summary>Ends the JVM. The next use starts another.</summary>
    public void Dispose()
    {
        _process?.Dispose();
        (IsOpen, WarmUp, _process) = (false, null, null);
    }

    private double[] Call(string command) => (_process ??= Launch()).Call(command);

    private CommandProcess Launch()
    {
        // The warm-up reads the CPU time of the compiler threads, so they must not end.
        string[] flags = ["-Xms2g", "-Xmx2g", "-XX:+UseParallelGC", "-XX:-UseDynamicNumberOfCompilerThreads"];
        return new CommandProcess([.. launcher, .. Compile(folder), .. flags, "Driver"], folder);
    }
}
