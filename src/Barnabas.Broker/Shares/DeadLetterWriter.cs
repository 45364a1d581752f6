using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Schedules;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Log;

namespace Barnabas.Broker.Shares;

/// <summary>
/// Writes the dead letters of share partitions with acks=all. As in Kafka, letters are dropped if their topic is not set up for them. While
/// a valid topic is merely unavailable, they are retried for as long as this broker leads their source. Owned by a background loop; any
/// thread may call <see cref="Write"/>.
/// </summary>
internal sealed class DeadLetterWriter(BrokerStageDependencies broker, BrokerConnections brokers, Func<bool> isStopped)
{
    private const string EnableKey = "errors.deadletterqueue.group.enable", PrefixKey = "errors.deadletterqueue.topic.name.prefix";
    private const string AutoCreateKey = "errors.deadletterqueue.auto.create.topics.enable";
    private const int MinBackoffMs = 50, MaxBackoffMs = 5_000, MaxCreateAttempts = 8;

    private readonly Loop _loop = new("dead-letters", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);
    private readonly ReleaseWriter _writer = new(broker.Config.NodeId, broker.Logs.Replicas.Table, brokers, broker.Traffic);

    /// <inheritdoc cref="ShareDependencies.WriteDeadLetters"/>
    public void Write(DeadLetters letters, Action<long> done) => _loop.Post(new ActionTask(() => Continue(new Job(letters, done))));

    private void Continue(Job job)
    {
        var (image, letters) = (broker.Quorum.Publisher.Image, job.Letters);
        if (isStopped())
        {
            // Without a result, the records stay in the state Archiving for the next leader.
            return;
        }

        if ((job.Batch is null && job.Batches.IsDone) || letters.Settings.DeadLetterTopic is not { } name
            || letters.Source.CheckLeader(-1) != ErrorCode.None)
        {
            job.Done(job.WrittenCount);
        }
        else if (FindProblem(image, name) is { } problem)
        {
            Drop(job, problem);
        }
        else if (image.Topics.Find(name) is { } topic)
        {
            Send(job, new ScheduleDestination(topic, broker.Live.GetLogConfig(image, name)));
        }
        else
        {
            broker.AutoTopics.Create(name, [(EnableKey, "true"), ("message.timestamp.type", "LogAppendTime")], error =>
                _loop.Post(new ActionTask(() => OnCreated(job, error))));
        }
    }

    private string? FindProblem(MetadataImage image, string name)
    {
        var config = broker.Live.Broker;
        var isEnabled = bool.TryParse(image.Configs.Find(new ConfigResource(ConfigKind.Topic, name), EnableKey), out var value) && value;
        return name.StartsWith("__", StringComparison.Ordinal) ? "its name starts with two underscores"
            : !name.StartsWith(config.Text(PrefixKey) ?? "", StringComparison.Ordinal) ? $"its name does not start with {PrefixKey}"
            : image.Topics.Find(name) is null
                ? (config.Boolean(AutoCreateKey) ? null : $"it does not exist; create it or set {AutoCreateKey}")
            : !isEnabled ? $"it does not have {EnableKey}=true"
            : broker.Live.GetLogConfig(image, name) is { Schedule: not null } ? "it is a schedule topic"
            : broker.Live.GetLogConfig(image, name).Cleanup.HasFlag(CleanupPolicy.Compact) ? "it is compacted, and a letter may have no key"
            : null;
    }

    private void OnCreated(Job job, ErrorCode error)
    {
        if (error is ErrorCode.None or ErrorCode.TopicAlreadyExists || job.Failures < MaxCreateAttempts)
        {
            RetryLater(job);
        }
        else
        {
            Drop(job, $"it cannot be created: {error.ProtocolName()}");
        }
    }

    private void Send(Job job, ScheduleDestination destination)
    {
        try
        {
            job.Batch ??= (job.Batches.BuildNext(destination.Config, job.OmitsTimestamps ? -1 : _loop.NowWallMs, out var count), count);
        }
        catch (IOException e)
        {
            job.Letters.Source.ReadFailed(e);
            RetryLater(job);
            return;
        }

        var partition = job.Letters.Source.Partition.Partition % destination.Topic.Partitions.Length;
        _writer.Write(destination, partition, job.Batch.Value.Bytes, error => _loop.Post(new ActionTask(() => OnSent(job, error))));
    }

    private void OnSent(Job job, ErrorCode error)
    {
        if (error == ErrorCode.None)
        {
            (job.WrittenCount, job.Batch, job.Failures) = (job.WrittenCount + job.Batch!.Value.Count, null, 0);
            Continue(job);
        }
        else if (error == ErrorCode.InvalidTimestamp && !job.OmitsTimestamps)
        {
            // The brokers' clocks disagree, which must not cost the letters.
            Continue(new Job(job.Letters, job.Done) { OmitsTimestamps = true });
        }
        else if (error.IsRetriable())
        {
            RetryLater(job);
        }
        else
        {
            Drop(job, $"its leader responded with {error.ProtocolName()}");
        }
    }

    private void RetryLater(Job job) =>
        new LoopTimer(_loop, () => Continue(job)).Set(Math.Min(MaxBackoffMs, MinBackoffMs << Math.Min(job.Failures++, 10)));

    private void Drop(Job job, string problem)
    {
        var letters = job.Letters;
        broker.Log.Error("shares", $"records of {letters.Source.Partition} are archived without dead letters, because share group "
            + $"'{letters.GroupId}' cannot use the topic '{letters.Settings.DeadLetterTopic}': {problem}");
        job.Done(job.WrittenCount);
    }

    /// <summary>The progress of one call. Owned by the writer's loop.</summary>
    private sealed class Job(DeadLetters letters, Action<long> done)
    {
        public DeadLetters Letters => letters;

        public Action<long> Done => done;

        public DeadLetterBatches Batches { get; } = new(letters);

        /// <summary>The batch that is being sent.</summary>
        public (byte[] Bytes, int Count)? Batch { get; set; }

        public bool OmitsTimestamps { get; init; }

        public long WrittenCount { get; set; }

        public int Failures { get; set; }
    }
}
