using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>Creates and deletes topics and changes their retention, one request at a time. Owned by the simulator's thread.</summary>
internal sealed class AdminClient(SimWorld world, string name, Randomness workload) : SimClient(world, name, workload)
{
    private bool _isWaiting;
    private int _nextTopic;

    /// <inheritdoc/>
    public override bool IsDone => !_isWaiting;

    /// <inheritdoc/>
    protected override int ThinkUs() => World.Topics.Count == 0 ? Random.Next(2_000) : Random.Next(60_000);

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_isWaiting || World.IsHealing)
        {
            return;
        }

        var topics = World.Topics.Where(topic => !topic.IsDeleteRequested).ToList();
        if (topics.Count < World.Scenario.Topics)
        {
            Create(NextName());
        }
        else if (Random.Next(100) < World.Scenario.DeletePercent)
        {
            Delete(topics[Random.Next(topics.Count)]);
        }
        else if (Random.Chance(0.3))
        {
            SetRetention(topics[Random.Next(topics.Count)]);
        }
    }

    /// <inheritdoc/>
    protected override void OnDisconnected() => _isWaiting = false;

    private void Create(string topic)
    {
        _isWaiting = true;
        var partitions = 1 + Random.Next(3);
        var flushes = Random.Next(100) < World.Scenario.FlushOnAckPercent;
        var isCompacted = Random.Next(100) < World.Scenario.CompactedPercent;
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new CreateTopicsRequest.CreatableTopic
                {
                    Name = topic,
                    NumPartitions = partitions,
                    ReplicationFactor = 1,
                    Configs =
                    [
                        new() { Name = "barnabas.flush.on.ack", Value = flushes ? "true" : "false" },
                        new() { Name = "cleanup.policy", Value = isCompacted ? "compact" : "delete" },
                        new() { Name = "delete.retention.ms", Value = $"{TopicModel.DeleteRetentionMs}" },
                    ],
                },
            ],
        };
        Call<CreateTopicsResponse>(request, 7, reply =>
        {
            _isWaiting = false;
            var result = reply.Topics[0];
            if (HandleError(result.ErrorCode, $"creating {topic}"))
            {
                World.Topics.Add(new TopicModel(topic, result.TopicId, partitions, flushes) { IsCompacted = isCompacted });
            }
        });
    }

    // Some topics reuse the name of a deleted topic.
    private string NextName()
    {
        var reusedName = $"{TopicModel.ReusedNamePrefix}{Random.Next(2)}";
        var isFree = World.Topics.TrueForAll(topic => topic.Name != reusedName || topic.IsDeleted);
        return isFree && Random.Chance(0.5) ? reusedName : $"topic{_nextTopic++}";
    }

    private void Delete(TopicModel topic)
    {
        _isWaiting = true;
        topic.IsDeleteRequested = true;
        var request = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = null, TopicId = topic.Id }] };
        Call<DeleteTopicsResponse>(request, 6, reply =>
        {
            _isWaiting = false;
            topic.IsDeleted |= HandleError(reply.Responses[0].ErrorCode, $"deleting {topic.Name}");
            if (topic.IsDeleted && topic.NeedsId && !World.IsHealing)
            {
                // Recreate the topic while the node is still deleting the old one.
                Create(topic.Name);
            }
        });
    }

    private void SetRetention(TopicModel topic)
    {
        _isWaiting = true;
        topic.RetentionBytes = null;
        var value = Random.Chance(0.3) ? "-1" : $"{1_000 + Random.Next(9_000)}";
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = topic.Name,
                    Configs =
                    [
                        new()
                        {
                            Name = "retention.bytes",
                            ConfigOperation = 0,
                            Value = value,
                        },
                    ],
                },
            ],
        };
        Call<IncrementalAlterConfigsResponse>(request, 1, reply =>
        {
            _isWaiting = false;
            if (HandleError(reply.Responses[0].ErrorCode, $"configuring {topic.Name}"))
            {
                topic.RetentionBytes = value;
            }
        });
    }

    private bool HandleError(ErrorCode error, string description)
    {
        Invariant.ExpectedErrors.Require(
            error is ErrorCode.None or ErrorCode.NotController or ErrorCode.KafkaStorageError
                || (error == ErrorCode.TopicAlreadyExists && description.Contains(TopicModel.ReusedNamePrefix, StringComparison.Ordinal)),
            $"{Name}: {error} for {description}"
        );
        return error == ErrorCode.None;
    }
}
