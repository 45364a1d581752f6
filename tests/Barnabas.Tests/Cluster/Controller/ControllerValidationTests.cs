using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Checks that invalid requests get the error codes of Kafka 4.3.1, and messages with a remedy.</summary>
public sealed class ControllerValidationTests : IDisposable
{
    private readonly QuorumFixture _fixture = new() { Disk = new FailingDisk(new FileDisk()) { SkipsSyncs = true } };

    public ControllerValidationTests()
    {
        _fixture.Format().Start();
        _fixture.Register();
        _fixture.Create("a.b", 2);
    }

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData("a.b", 1, 1, 36, "Topic 'a.b' already exists.")]
    [InlineData("a_b", 1, 1, 17, "'a_b' collides with 'a.b', because metric names treat '.' and '_' alike. Choose another name.")]
    [InlineData("", 1, 1, 17, "Topic name is invalid: it is empty. Use at least one character.")]
    [InlineData("..", 1, 1, 17, "Topic name is invalid: '..' is not allowed")]
    [InlineData("__cluster_metadata", 1, 1, 42, "'__cluster_metadata' is reserved for the metadata log. Choose another name.")]
    [InlineData("t", 0, 1, 37, "The partition count is below 1. Use 1 or more, or -1 for the default.")]
    [InlineData("t", 1, 0, 38, "The replication factor is below 1. Use 1 or more, or -1 for the default.")]
    [InlineData("t", 10001, 1, 44, "The request creates too many partitions. Split it into smaller requests.")]
    public void Invalid_topic_is_rejected(string name, int partitions, short factor, short code, string message)
    {
        var end = _fixture.Image.EndOffset;
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitions,
                    ReplicationFactor = factor,
                },
            ],
        };
        var result = _fixture.Send<CreateTopicsResponse>(request).Topics[0];
        Assert.Equal(((ErrorCode)code, message), (result.ErrorCode, result.ErrorMessage));
        Assert.Equal(end, _fixture.Image.EndOffset);
    }

    [Theory]
    [InlineData("0:", "Partition 0 has 0 replica(s) on 0 broker(s). List 1, each on a different broker.")]
    [InlineData("0:1,1", "Partition 0 has 2 replica(s) on 1 broker(s). List 2, each on a different broker.")]
    [InlineData("0:9", "Broker 9 is not in the cluster. Assign replicas only to registered brokers.")]
    [InlineData("0:1 0:1", "The replica list of partition 1 is missing or unexpected. Give one list for each partition from 0 to 1.")]
    [InlineData("0:1 2:1", "The replica list of partition 1 is missing or unexpected. Give one list for each partition from 0 to 1.")]
    public void Invalid_replica_assignment_is_rejected(string assignments, string message)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "t",
            NumPartitions = -1,
            ReplicationFactor = -1,
        };
        foreach (var part in assignments.Split(' '))
        {
            var (partition, brokers) = (part.Split(':')[0], part.Split(':')[1]);
            topic.Assignments.Add(
                new()
                {
                    PartitionIndex = int.Parse(partition),
                    BrokerIds = [.. brokers.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(int.Parse)],
                }
            );
        }

        var request = new CreateTopicsRequest { Topics = [topic] };
        var result = _fixture.Send<CreateTopicsResponse>(request).Topics[0];
        Assert.Equal((ErrorCode.InvalidReplicaAssignment, message), (result.ErrorCode, result.ErrorMessage));
    }

    [Theory]
    [InlineData("nope", 1, 1, "Cannot set nope to 1. Controller 1 lacks this feature. Check the name, or upgrade the node.")]
    [InlineData("metadata.version", 34, 1, "Cannot set metadata.version to 34. Local controller 1 only supports versions 7-33")]
    [InlineData(
        "metadata.version",
        29,
        2,
        "metadata.version cannot go back from 30 to 29. The older format could lose metadata. Keep the current level."
    )]
    [InlineData("group.version", -1, 2, "Cannot set group.version to -1. The level is negative. Use 0 or more.")]
    [InlineData(
        "group.version",
        0,
        9,
        "Cannot set group.version to 0. Upgrade type 9 is unknown. Use 1 (upgrade), 2 (safe downgrade) or 3 (unsafe downgrade)."
    )]
    public void Invalid_feature_update_is_rejected(string feature, short level, sbyte type, string message)
    {
        var update = new UpdateFeaturesRequest.FeatureUpdateKey
        {
            Feature = feature,
            MaxVersionLevel = level,
            UpgradeType = type,
        };
        var request = new UpdateFeaturesRequest { FeatureUpdates = [update] };
        var response = _fixture.Send<UpdateFeaturesResponse>(request);
        Assert.Equal(ErrorCode.InvalidUpdateVersion, response.ErrorCode);
        Assert.Equal("No feature was changed. " + message, response.ErrorMessage);
    }

    [Fact]
    public void Duplicate_topic_gets_one_result_and_validate_only_changes_nothing()
    {
        var twice = QuorumFixture.CreateTopicRequest("t");
        twice.Topics.Add(twice.Topics[0]);
        var results = _fixture.Send<CreateTopicsResponse>(twice).Topics;
        Assert.Equal("The request repeats topic 't'. List it once.", Assert.Single(results).ErrorMessage);

        var validateOnly = QuorumFixture.CreateTopicRequest("t");
        validateOnly.ValidateOnly = true;
        Assert.Equal(ErrorCode.None, _fixture.Send<CreateTopicsResponse>(validateOnly).Topics[0].ErrorCode);
        Assert.Null(_fixture.Image.Topics.Find("t"));
    }

    [Fact]
    public void Topics_are_deleted_by_ID_unless_deletion_is_disabled()
    {
        var id = _fixture.Image.Topics.Find("a.b")!.Id;
        var request = new DeleteTopicsRequest
        {
            Topics = [new() { Name = null, TopicId = id }, new() { Name = null, TopicId = new Uuid(1, 1) }],
        };
        _fixture.Change((stateMachine, _) => stateMachine.Settings = stateMachine.Settings with { CanDeleteTopics = false });
        var rejected = _fixture.Send<DeleteTopicsResponse>(request).Responses;
        Assert.All(rejected, result => Assert.Equal(ErrorCode.TopicDeletionDisabled, result.ErrorCode));

        _fixture.Change((stateMachine, _) => stateMachine.Settings = stateMachine.Settings with { CanDeleteTopics = true });
        var results = _fixture.Send<DeleteTopicsResponse>(request).Responses;
        Assert.Equal([ErrorCode.None, ErrorCode.UnknownTopicId], results.Select(result => result.ErrorCode));
        Assert.Equal("a.b", results[0].Name);
        Assert.Equal(0, _fixture.Image.Topics.Count);
    }
}
