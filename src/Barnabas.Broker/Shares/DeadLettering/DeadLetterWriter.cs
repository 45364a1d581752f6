using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schedules;
using Barnabas.Cluster.Shares;
using Barnabas.Log;

namespace Barnabas.Broker.Shares.DeadLettering;

/// <summary>
/// Writes the dead letters of share partitions with acks=all. As in Kafka, letters are dropped if their topic is not set up for them. While
/// a valid topic is unavailable or rejects them, they are retried for as long as their share partition is loaded, and are listed
/// among the broker's failures. Owned by a background loop; any thread may call <see cref="Write"/>.
/// </summary>
internal sealed class DeadLetterWriter(BrokerContext broker, BrokerSharesDependencies dependencies, Func<bool> isStopped)
{
    private const string EnableKey = "errors.deadletterqueue.group.enable",
        PrefixKey = "errors.deadletterqueue.topic.name.prefix";
    private const string AutoCreateKey = "errors.deadletterqueue.auto.create.topics.enable";
    private const int MinBackoffMs = 50,
        MaxBackoffMs = 5_000,
        FirstReportedFailure = 5,
        FailuresPerReport = 12;

    private readonly Loop _loop = new("dead-letters", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);

    /// <inheritdoc cref="ShareDependencies.WriteDeadLetters"/>
    public void Write(DeadLetters letters, Action<long> done) => _loop.Post(new ActionTask(() => Continue(new Job(letters, done))));

    private void Continue(Job job)
    {
        var image = broker.Metadata.Image;
        var letters = job.Letters;
        if (isStopped())
        {
            // Without a result, the records stay in the state Archiving for the next leader.
            return;
        }

        // An operator may resolve a failure by giving the group another topic.
        if (job.Failures > 0)
        {
            job.Topic = ShareGroupSettings.From(image, broker.Config.Groups.Coordinator.Share, letters.GroupId).DeadLetterTopic;
        }

        if (job.Batches.IsDone || job.Topic is not { } name || letters.IsAbandoned() || letters.Source.CheckLeader(-1) != ErrorCode.None)
        {
            EndRetries(job);
            job.Done(job.WrittenCount);
        }
        else if (FindProblem(image, name) is { } problem)
        {
            Drop(job, problem);
        }
        else if (image.Topics.Find(name) is { } topic)
        {
            Send(job, topic, broker.Live.GetLogConfig(image, name));
        }
        else
        {
            dependencies.AutoTopics.Create(name, [(EnableKey, "true"), ("message.timestamp.type", "LogAppendTime")], error =>
                _loop.Post(new ActionTask(() => OnCreated(job, error)))
            );
        }
    }

    private string? FindProblem(MetadataImage image, string name)
    {
        var config = broker.Live.Broker;
        if (name.StartsWith("__", StringComparison.Ordinal))
        {
            return "its name starts with two underscores";
        }

        if (!name.StartsWith(config.Text(PrefixKey) ?? "", StringComparison.Ordinal))
        {
            return $"its name does not start with {PrefixKey}";
        }

        if (image.Topics.Find(name) is null)
        {
            return config.Boolean(AutoCreateKey) ? null : $"it does not exist; create it or set {AutoCreateKey}";
        }

        if (!bool.TryParse(image.Configs.Find(new ConfigResource(ConfigKind.Topic, name), EnableKey), out var isEnabled) || !isEnabled)
        {
            return $"it does not have {EnableKey}=true";
        }

        var topicConfig = broker.Live.GetLogConfig(image, name);
        if (topicConfig.Schedule is not null)
        {
            return "it is a schedule topic";
        }

        return topicConfig.Cleanup.HasFlag(CleanupPolicy.Compact) ? "it is compacted, and a letter may have no key" : null;
    }

    private void OnCreated(Job job, ErrorCode error)
    {
        if (error == ErrorCode.InvalidTopicException)
        {
            Drop(job, $"it cannot be created: {error.ProtocolName()}");
        }
        else
        {
            RetryLater(job, $"its creation ended with {error.ProtocolName()}");
        }
    }

    // Each attempt builds its batch again, because the topic's limits may have changed.
    private void Send(Job job, TopicImage topic, LogConfig config)
    {
        if (job.Batches.Build(config, job.OmitsTimestamps ? -1 : _loop.NowWallMs, out var read) is not { } batch)
        {
            RetryLater(job, $"the records cannot be read: {read.Cause?.Message ?? "the local log does not have them open"}");
            return;
        }

        var partition = job.Letters.Source.Partition.Partition % topic.Partitions.Length;
        dependencies.DeadLetterProducer.Write(topic, partition, batch.Bytes, error =>
            _loop.Post(new ActionTask(() => OnSent(job, batch, error)))
        );
    }

    private void OnSent(Job job, DeadLetterBatch batch, ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            // If the brokers' clocks disagree, that must not delay the letters.
            job.OmitsTimestamps |= error == ErrorCode.InvalidTimestamp;
            RetryLater(
                job,
                $"its leader responded with {error.ProtocolName()}"
                    + (error == ErrorCode.TopicAuthorizationFailed ? ". Allow the brokers' principal to write to it" : "")
            );
            return;
        }

        if (batch.OmittedOffsets.Count > 0)
        {
            broker.Log.Warn(
                "shares",
                $"the dead letters of {job.Letters.Source.Partition} at the offsets "
                    + $"{string.Join(", ", batch.OmittedOffsets.Take(10))} ({batch.OmittedOffsets.Count} in total) have no key and value, "
                    + $"because the records are deleted or corrupt, or exceed max.message.bytes of the topic '{job.Topic}' "
                    + "or the limit on decompressed batches"
            );
        }

        job.Batches.Advance();
        job.WrittenCount += batch.Count;
        EndRetries(job);
        Continue(job);
    }

    private void RetryLater(Job job, string problem)
    {
        if (job.Failures >= FirstReportedFailure)
        {
            dependencies.Failures.Track(FailureKind.DeadLetter, job.Subject, $"cannot write to the topic '{job.Topic}': {problem}");
        }

        if (job.Failures % FailuresPerReport == FirstReportedFailure)
        {
            broker.Log.Warn(
                "shares",
                $"dead letters of {job.Letters.Source.Partition} are waiting, because share group "
                    + $"'{job.Letters.GroupId}' cannot write to the topic '{job.Topic}': {problem}"
            );
        }

        new LoopTimer(_loop, () => Continue(job)).Set(new RetryBackoff(MinBackoffMs, MaxBackoffMs).GetDelayMs(job.Failures++));
    }

    private void EndRetries(Job job)
    {
        if (job.Failures > FirstReportedFailure)
        {
            dependencies.Failures.Resolve(FailureKind.DeadLetter, job.Subject);
        }

        job.Failures = 0;
    }

    private void Drop(Job job, string problem)
    {
        var letters = job.Letters;
        broker.Log.Error(
            "shares",
            $"records of {letters.Source.Partition} are archived without dead letters, because share group "
                + $"'{letters.GroupId}' cannot use the topic '{job.Topic}': {problem}"
        );
        EndRetries(job);
        job.Done(job.WrittenCount);
    }

    /// <summary>The progress of one call. Owned by the writer's loop.</summary>
    private sealed class Job(DeadLetters letters, Action<long> done)
    {
        public DeadLetters Letters => letters;

        public Action<long> Done => done;

        public string Subject => $"share group {letters.GroupId} for {letters.Source.Partition}";

        public DeadLetterBatches Batches { get; } = new(letters);

        /// <summary>The group's dead-letter topic at the latest attempt, or null if it has none.</summary>
        public string? Topic { get; set; } = letters.Settings.DeadLetterTopic;

        public bool OmitsTimestamps { get; set; }

        public long WrittenCount { get; set; }

        public int Failures { get; set; }
    }
}
