namespace Barnabas.Compare.Workloads.Mirrors;

/// <summary>One way to mirror the source's topic to a contender's broker. It is paused between runs. Owned by the main thread.</summary>
internal abstract class Mirror(Contender target, string prefix)
{
    /// <summary>The source's topic.</summary>
    public static readonly TopicSet Orders = new("orders", Topics: 1, PartitionsPerTopic: 6);

    /// <summary>The target's topic.</summary>
    public TopicSet Copy { get; } = Orders with { Prefix = prefix + Orders.Prefix };

    /// <summary>The mirroring process, or null while none runs.</summary>
    public ChildProcess? Process { get; protected set; }

    protected Contender Target => target;

    public abstract void Resume();

    public abstract void Pause();

    /// <summary>Returns the number of records that have been mirrored.</summary>
    public virtual long Count() => Copy.WaitUntilServed(target.Port).Sum();
}

/// <summary>The target broker fetches from the source. Owned by the main thread.</summary>
internal sealed class ExactMode : Mirror
{
    public ExactMode(Contender target, string source)
        : base(target, "")
    {
        Process = target.Broker.Process;
        target.RunCommand($"mirror create exact --from {source} --topics {Orders.GetName(0)}");
        Pause();
    }

    /// <inheritdoc/>
    public override void Resume() => Target.RunCommand("mirror resume exact");

    /// <inheritdoc/>
    public override void Pause() => Target.RunCommand("mirror pause exact");
}

/// <summary>A new process copies the records in each run. Owned by the main thread.</summary>
internal sealed class CopyMode(Contender target, string source) : Mirror(target, "copy.")
{
    private readonly int _port = FreePorts.Take();
    private long _earlier;

    /// <inheritdoc/>
    public override void Resume()
    {
        var file = Target.WriteProperties(
            "copy",
            $"name=copy topics={Orders.GetName(0)} groups=.* prefix=copy. http.listen={_port} "
                + $"source.bootstrap.servers={source} target.bootstrap.servers={Target.Broker.Address}"
        );
        Process = Target.Keep(new ChildProcess([Target.Program, "mirror", "run", file], Target.Broker.Folder));
    }

    /// <inheritdoc/>
    public override void Pause()
    {
        _earlier = Count();
        Process!.Stop();
        Process = null;
    }

    /// <summary>Reads the metrics of the process, because transaction markers have offsets too.</summary>
    public override long Count()
    {
        try
        {
            return _earlier
                + Http.Send(_port, "metrics")
                    .Split('\n')
                    .Where(line => line.StartsWith("barnabas_mirror_copy_records_total", StringComparison.Ordinal))
                    .Sum(line => (long)double.Parse(line.Split(' ')[^1], provider: null));
        }
        catch (HttpRequestException)
        {
            // The process is starting.
            return _earlier;
        }
    }
}

/// <summary>MirrorMaker 2, which is suspended between runs, so that its JVM stays warm. Owned by the main thread.</summary>
internal sealed class MirrorMaker : Mirror
{
    private static readonly string[] InternalTopics =
    [
        "checkpoints.topic",
        "heartbeats.topic",
        "offset-syncs.topic",
        "offset.storage",
        "status.storage",
        "config.storage",
    ];

    public MirrorMaker(Contender target, string source)
        : base(target, "east.")
    {
        // The long timeouts keep the worker in its group while it is suspended.
        var file = target.WriteProperties(
            "mirrormaker",
            $"clusters=east,west east.bootstrap.servers={source} west.bootstrap.servers={target.Broker.Address} "
                + $"east->west.enabled=true east->west.topics={Orders.GetName(0)} listeners=http://127.0.0.1:0 "
                + "west.session.timeout.ms=600000 west.rebalance.timeout.ms=600000 replication.factor=1 "
                + string.Join(' ', InternalTopics.Select(topic => $"{topic}.replication.factor=1"))
        );
        string[] java = [.. BrokerProgram.GetJava(), "-Xms256m", $"-Xmx{target.HeapMiB}m", "org.apache.kafka.connect.mirror.MirrorMaker"];
        Process = target.Keep(new ChildProcess([.. java, file, "--clusters", "west"], target.Broker.Folder));
        Copy.WaitUntilServed(target.Port);
        Pause();
    }

    /// <inheritdoc/>
    public override void Resume() => Process!.Resume();

    /// <inheritdoc/>
    public override void Pause() => Process!.Suspend();
}
