using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>How the brokers of a workload run. Consecutive workloads with equal setups share their brokers. Immutable.</summary>
/// <param name="Group">Distinguishes setups that must not share brokers.</param>
internal sealed record BrokerSetup(string Group)
{
    /// <summary>Space-separated KEY=VALUE settings.</summary>
    public string BarnabasSettings { get; init; } = "";

    /// <inheritdoc cref="BarnabasSettings"/>
    public string KafkaSettings { get; init; } = "";

    /// <summary>The memory limit of each broker at scale 1, or 0 for none.</summary>
    public long MemoryLimitBytes { get; init; }

    /// <summary>False if the workload starts the brokers.</summary>
    public bool IsStarted { get; init; } = true;

    public bool IncludesKafka { get; init; } = true;
}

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

    public BrokerSetup Setup => setup;

    /// <summary>Whether unmeasured runs precede the measured ones.</summary>
    public virtual bool NeedsWarmUp => true;

    /// <summary>Estimates the disk space that one broker needs.</summary>
    public virtual long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(scale * 100e6);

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
        topic.Create(contender.Port);
        var result = run(topic);
        topic.Delete(contender.Broker);
        return result;
    }

    /// <summary>Removes the segments of topics from the page cache.</summary>
    /// <exception cref="NotSupportedException">The file system keeps them in memory.</exception>
    protected static void Evict(Contender contender, TopicSet topics)
    {
        Array.ForEach(topics.ListSegments(contender.Broker), Linux.Evict);
        if (GetCachedShare(contender, topics) > 0.5)
        {
            throw new NotSupportedException("the file system keeps the data in memory. Pass --data with a directory on a disk.");
        }
    }

    /// <summary>Returns the share of the topics' segments that is in the page cache, from 0 to 1.</summary>
    protected static double GetCachedShare(Contender contender, TopicSet topics)
    {
        var segments = topics.ListSegments(contender.Broker);
        return Math.Min(1, (double)segments.Sum(Linux.GetCachedBytes) / Math.Max(1, segments.Sum(path => new FileInfo(path).Length)));
    }
}
