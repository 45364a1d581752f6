namespace Barnabas.Compare.Workloads;

/// <summary>A load that runs on each broker in turn. Owned by the main thread.</summary>
/// <param name="name">The name on the command line and in the results.</param>
/// <param name="title">The label in tables and charts.</param>
/// <param name="setup">How the brokers run.</param>
internal abstract class Workload(string name, string title, BrokerSetup setup)
{
    /// <summary>Writes the backlog of a workload that only reads.</summary>
    protected static readonly ProduceShape Backlog = new(ValueBytes: 1000, RecordsPerBatch: 64, BatchesPerRequest: 6);

    private int _newTopics;

    public string Name => name;

    public string Title => title;

    /// <summary>The title, with a note if no client library sends the load.</summary>
    public string Label => Catalog.GetSection(this).Suite == Section.Encoded ? $"{title} (pre-encoded)" : title;

    public BrokerSetup Setup => setup;

    /// <summary>Whether unmeasured runs precede the measured ones.</summary>
    public virtual bool NeedsWarmUp => true;

    /// <summary>Whether a round lasts for <see cref="Contender.Seconds"/>, rather than for a fixed amount of work.</summary>
    public virtual bool IsTimed => true;

    /// <summary>The default number of rounds, which is also the minimum for publication.</summary>
    public virtual int Rounds => 3;

    /// <summary>The shortest round that may be published.</summary>
    public virtual int MinSeconds => Catalog.GetSection(this).UsesJavaClients ? Options.DefaultSeconds : 5;

    /// <summary>Whether the peer runs with <see cref="Contender.HeapMiB"/>.</summary>
    public virtual bool SetsPeerHeap => setup.IncludesKafka;

    /// <summary>
    /// Whether a run shares nothing with other runs and mostly waits for timeouts. Such runs may overlap, and each program may be measured
    /// on a different day.
    /// </summary>
    public virtual bool IsIsolated => false;

    /// <summary>
    /// The limit of a run's measurement, if it has one. Concurrent runs start with the longest, so that they end together.
    /// </summary>
    public virtual int MaxSeconds => 0;

    /// <summary>Describes what a timed round measures, given the value of --seconds.</summary>
    public virtual string DescribeRound(double seconds) => $"{seconds} s";

    /// <summary>Describes the warm-up of the measured peer.</summary>
    public virtual string DescribeWarmUp(WorkloadResult run) => run.WarmUp?.ToString() ?? "";

    /// <summary>Estimates the disk space that one broker needs.</summary>
    public virtual long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(scale * ScratchTopics.CapacityBytes * 1.8);

    /// <summary>Checks that a peer other than Kafka is installed.</summary>
    /// <exception cref="NotSupportedException">It is missing.</exception>
    public virtual void RequirePeer() { }

    /// <summary>Creates what all runs on one broker share.</summary>
    public virtual void Prepare(Contender contender) { }

    /// <summary>Runs the load once, and returns its measurements.</summary>
    /// <exception cref="NotSupportedException">This machine cannot run the workload.</exception>
    public abstract (Metric Metric, double Value)[] Run(Contender contender);

    /// <summary>Deletes what would burden the next workload on the same broker.</summary>
    public virtual void CleanUp(Contender contender) { }

    /// <summary>Runs a function with a new topic, and then deletes the topic.</summary>
    protected T WithNewTopic<T>(Contender contender, int partitions, Func<TopicSet, T> run)
    {
        var topic = new TopicSet($"{name}-run{_newTopics++}-", Topics: 1, partitions);
        topic.Create(contender.Ports);
        var result = run(topic);
        topic.Delete(contender.Nodes);
        return result;
    }

    /// <summary>Removes the segments of topics from the page cache.</summary>
    /// <exception cref="NotSupportedException">The file system keeps them in memory.</exception>
    protected static void Evict(Contender contender, TopicSet topics)
    {
        Array.ForEach([.. contender.Nodes.SelectMany(topics.ListSegments)], Linux.Evict);
        if (GetCachedShare(contender, topics) > 0.5)
        {
            throw new NotSupportedException("the file system keeps the data in memory. Pass --data with a directory on a disk.");
        }
    }

    /// <summary>Returns the share of the topics' segments that is in the page cache, from 0 to 1.</summary>
    protected static double GetCachedShare(Contender contender, TopicSet topics)
    {
        var segments = contender.Nodes.SelectMany(topics.ListSegments).ToList();
        return Math.Min(1, (double)segments.Sum(Linux.GetCachedBytes) / Math.Max(1, segments.Sum(path => new FileInfo(path).Length)));
    }
}
