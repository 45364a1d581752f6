using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>Creates, configures and deletes topics, and recreates some with the same name. Sends one request at a time.</summary>
internal sealed class TopicAdmin(Randomness random) : LoadActor("admin", random)
{
    private const int MaxTopicNames = 8;
    private readonly Dictionary<string, TopicState> _topics = [];

    /// <inheritdoc/>
    public override void Verify(WireClient connection, DurabilityGuarantee promise)
    {
        var response = connection.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12);
        foreach (var (name, topic) in _topics.ToArray())
        {
            var actual = response.Topics.FirstOrDefault(t => t.Name == name);
            DataLossException.ThrowUnless(actual is null or { ErrorCode: ErrorCode.None }, $"{name}: {actual?.ErrorCode}");
            if (topic.IsPending)
            {
                ResolvePending(name, topic, actual);
            }
            else
            {
                DataLossException.ThrowUnless(
                    actual is not null == topic.Exists && (actual is null || actual.TopicId == topic.Id),
                    $"{name} is {(actual is null ? "missing" : $"{actual.TopicId}")}, "
                        + $"expected {(topic.Exists ? $"{topic.Id}" : "deleted")}"
                );
            }
        }

        foreach (var (name, topic) in _topics.Where(t => t.Value.Exists))
        {
            VerifyConfig(connection, name, topic);
        }
    }

    /// <inheritdoc/>
    protected override void RunLoop(WireClient connection)
    {
        while (true)
        {
            var name = $"made-{Random.Next(MaxTopicNames)}";
            OnRequestSent();
            if (!_topics.TryGetValue(name, out var topic) || !topic.Exists)
            {
                Create(connection, name);
            }
            else if (Random.Chance(0.4))
            {
                Configure(connection, name, topic);
            }
            else
            {
                Delete(connection, name, topic);
            }

            OnResponseReceived();
        }
    }

    private static string FormatValue(long retentionMs) => retentionMs.ToString(CultureInfo.InvariantCulture);

    private void Create(WireClient connection, string name)
    {
        var topic = _topics[name] = new TopicState { IsPending = true, RetentionMs = 1_000_000 + Random.Next(1_000_000) };
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = 1 + Random.Next(3),
                    ReplicationFactor = 1,
                    Configs = [new() { Name = "retention.ms", Value = FormatValue(topic.RetentionMs) }],
                },
            ],
        };
        var response = connection.Call<CreateTopicsResponse>(request, 7).Topics[0];
        CheckSuccess(response.ErrorCode, $"creating {name}");
        (topic.Exists, topic.Id, topic.IsPending) = (true, response.TopicId, false);
    }

    private void Delete(WireClient connection, string name, TopicState topic)
    {
        topic.IsPending = true;
        var request = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = name }] };
        CheckSuccess(connection.Call<DeleteTopicsResponse>(request, 6).Responses[0].ErrorCode, $"deleting {name}");
        (topic.Exists, topic.IsPending) = (false, false);
    }

    private void Configure(WireClient connection, string name, TopicState topic)
    {
        topic.NextRetentionMs = 1_000_000 + Random.Next(1_000_000);
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = name,
                    Configs =
                    [
                        new()
                        {
                            Name = "retention.ms",
                            ConfigOperation = 0,
                            Value = FormatValue(topic.NextRetentionMs),
                        },
                    ],
                },
            ],
        };
        CheckSuccess(connection.Call<IncrementalAlterConfigsResponse>(request, 1).Responses[0].ErrorCode, $"configuring {name}");
        (topic.RetentionMs, topic.NextRetentionMs) = (topic.NextRetentionMs, 0);
    }

    private void VerifyConfig(WireClient connection, string name, TopicState topic)
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = name,
                    ConfigurationKeys = ["retention.ms"],
                },
            ],
        };
        var response = connection.Call<DescribeConfigsResponse>(request, 4).Results[0];
        CheckSuccess(response.ErrorCode, $"the configuration of {name}");
        var value = response.Configs[0].Value;
        DataLossException.ThrowUnless(
            value == FormatValue(topic.RetentionMs) || (topic.NextRetentionMs > 0 && value == FormatValue(topic.NextRetentionMs)),
            $"{name}: retention.ms is {value}, expected {topic.RetentionMs} or {topic.NextRetentionMs}"
        );
        (topic.RetentionMs, topic.NextRetentionMs) = (long.Parse(value!, CultureInfo.InvariantCulture), 0);
    }

    private static void ResolvePending(string name, TopicState topic, MetadataResponse.MetadataResponseTopic? actual)
    {
        // After an interrupted creation, any existing topic is the new one. After an interrupted deletion, it must be the old one.
        DataLossException.ThrowUnless(
            !topic.Exists || actual is null || actual.TopicId == topic.Id,
            $"{name} became {actual?.TopicId} when {topic.Id} was deleted"
        );
        (topic.Exists, topic.Id, topic.IsPending) = (actual is not null, actual?.TopicId ?? default, false);
    }

    /// <summary>The state of a topic according to the latest responses.</summary>
    private sealed class TopicState
    {
        public bool Exists { get; set; }

        public Uuid Id { get; set; }

        public bool IsPending { get; set; }

        public long RetentionMs { get; set; }

        public long NextRetentionMs { get; set; }
    }
}
