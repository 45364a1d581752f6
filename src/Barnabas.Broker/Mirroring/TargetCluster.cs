using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication;
using Barnabas.Cluster;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring;

using Mirrored = DescribeStatisticsResponse.Mirrored;

/// <summary>
/// The mirrors' requests to their own cluster. A request for this broker is not sent over the network, because a single node has no
/// credentials for its own listener. Owned by the mirrors' loop.
/// </summary>
internal sealed class TargetCluster(BrokerContext broker, BrokerMirrorsDependencies dependencies, Loop loop)
{
    private const long TimeoutMs = 10_000,
        StatusTimeoutMs = 2_000;

    public BrokerContext Broker => broker;

    /// <summary>The mirrors' loop.</summary>
    public Loop Loop => loop;

    /// <summary>This broker's group coordinators.</summary>
    public GroupCoordinators Groups => dependencies.Groups;

    /// <summary>The connections to the other brokers.</summary>
    public BrokerConnections Brokers { get; } = dependencies.CreateConnections();

    public string ClusterId => dependencies.ClusterId;

    public int NodeId => broker.Config.NodeId;

    /// <inheritdoc cref="BrokerMirrorsDependencies.HasValidSession"/>
    public bool HasValidSession => dependencies.HasValidSession();

    /// <summary>The latest metadata.</summary>
    public MetadataImage Image => broker.Metadata.Image;

    /// <summary>Queues an action on the mirrors' loop. Any thread may call it.</summary>
    public void Post(Action action) => loop.Post(new ActionTask(action));

    /// <summary>Sends a request to the controller. Returns the response, or null and the error.</summary>
    public Procedure<(TResponse? Response, ErrorCode Error)> SendToControllerAsync<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse> =>
        Procedure.FromCallback<(TResponse?, ErrorCode)>(loop, done =>
            dependencies.Controller.Send<TResponse>(
                request,
                ApiTable.Get((ApiKey)request.Schema.Key!).LatestStable,
                TimeoutMs,
                (error, response) => done((response, error))
            )
        );

    /// <summary>Returns whether <see cref="Image"/> has all metadata that was committed before this call.</summary>
    public async Procedure<bool> IsImageCurrentAsync()
    {
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }] };
        var (response, _) = await SendToControllerAsync<DescribeQuorumResponse>(request);

        // A broker that lacks the permission cannot know, and must still be able to act.
        return response?.ErrorCode == ErrorCode.ClusterAuthorizationFailed
            || (
                response?.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None, HighWatermark: >= 0 } quorum] }]
                && Image.EndOffset >= quorum.HighWatermark
            );
    }

    /// <summary>Sets keys of a resource, and deletes those with the value null. Returns any error.</summary>
    public async Procedure<ApiError> SetConfigsAsync(ConfigResource resource, IEnumerable<KeyValuePair<string, string?>> values)
    {
        var configs = values.Select(value => new IncrementalAlterConfigsRequest.AlterableConfig
        {
            Name = value.Key,
            Value = value.Value,
            ConfigOperation = (sbyte)(value.Value is null ? ConfigChangeKind.Delete : ConfigChangeKind.Set),
        });
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)resource.Kind,
                    ResourceName = resource.Name,
                    Configs = [.. configs],
                },
            ],
        };
        var (response, error) = await SendToControllerAsync<IncrementalAlterConfigsResponse>(request);
        return response?.Responses is [var result]
            ? new ApiError(result.ErrorCode, result.ErrorMessage)
            : new ApiError(error == ErrorCode.None ? ErrorCode.UnknownServerError : error, null);
    }

    /// <summary>Returns the status of the partitions of a mirror that this broker leads.</summary>
    public Procedure<List<Mirrored>> DescribeLedPartitionsAsync(string mirror) => Procedure.FromCallback<List<Mirrored>>(loop, done =>
        {
            var replicas = broker
                .Replicas.Table.Snapshot()
                .Where(replica =>
                    replica.State is { IsLeader: true, Config.Mirror: { IsReadOnly: true } settings } && settings.Mirror == mirror
                )
                .ToList();
            var results = new Mirrored?[replicas.Count];
            var fanOut = new ShardFanOut(() => done([.. results.OfType<Mirrored>()]));
            foreach (var (index, replica) in replicas.Index())
            {
                fanOut.Run(replica, () =>
                {
                    results[index] = replica.Mirror?.Describe();
                });
            }

            fanOut.End();
        });

    /// <summary>
    /// Collects the status of each partition of some topics from its current leader. A partition is null if its leader does not respond.
    /// </summary>
    public async Procedure<Dictionary<Uuid, Mirrored?[]>> DescribePartitionsAsync(string mirror, IReadOnlyList<MirrorTopic> topics)
    {
        var images = topics.ToDictionary(topic => topic.Image.Id, topic => topic.Image);
        var reports = topics.ToDictionary(topic => topic.Image.Id, topic => new Mirrored?[topic.Image.Partitions.Length]);
        var leaders = topics
            .SelectMany(topic => topic.Image.Partitions, (_, partition) => partition.Leader)
            .Where(id => id >= 0)
            .Distinct();
        await Procedure.ForEach(leaders, async leader =>
        {
            foreach (var report in await DescribeOnAsync(leader, mirror))
            {
                if (images.GetValueOrDefault(report.TopicId)?.Find(report.Partition)?.LeaderEpoch == report.LeaderEpoch)
                {
                    reports[report.TopicId][report.Partition] = report;
                }
            }
        });
        return reports;
    }

    /// <summary>Creates the offsets topic if no group has needed it yet.</summary>
    public async Procedure PrepareGroupsAsync()
    {
        if (Image.Topics.Find(GroupPartition.Topic) is null)
        {
            await Procedure.FromCallback<bool>(loop, done => dependencies.AutoTopics.Create([GroupPartition.Topic], () => done(true)));
        }
    }

    /// <summary>Sends a request to a group's coordinator. Returns null if the coordinator does not respond.</summary>
    /// <param name="group">The group.</param>
    /// <param name="request">The request for another broker.</param>
    /// <param name="submit">Runs the same request on this broker, and passes the response to its argument on any thread.</param>
    /// <param name="maxVersion">The highest version of the request.</param>
    public Procedure<TResponse?> SendToCoordinatorAsync<TResponse>(
        string group,
        IMessage request,
        Action<Action<TResponse>> submit,
        short maxVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse> =>
        FindCoordinator(group) is var coordinator && coordinator == NodeId
            ? Procedure.FromCallback<TResponse?>(loop, submit)
            : SendAsync<TResponse>(coordinator, request, TimeoutMs, maxVersion);

    /// <summary>Lists the groups, and returns whether all coordinators have responded.</summary>
    public async Procedure<(List<ListGroupsResponse.ListedGroup> Groups, bool IsComplete)> ListGroupsAsync()
    {
        var request = new ListGroupsRequest();
        var leaders = (Image.Topics.Find(GroupPartition.Topic)?.Partitions ?? []).Select(partition => partition.Leader).ToList();
        var led = Groups.GetLeaderReplicas();
        var local = led.Select(replica =>
            Procedure.FromCallback<ListGroupsResponse?>(loop, done =>
                GroupCoordinators.Submit(replica, new ListGroupsOperation(request, done), null)
            )
        );
        var remote = leaders.Where(id => id != NodeId).Distinct().Select(id => SendAsync<ListGroupsResponse>(id, request, StatusTimeoutMs));
        var found = new List<ListGroupsResponse.ListedGroup>();
        var isComplete = led.Count == leaders.Count(id => id == NodeId);
        await Procedure.ForEach(local.Concat(remote), async call =>
        {
            var response = await call;
            found.AddRange(response?.Groups ?? []);
            isComplete &= response?.ErrorCode == ErrorCode.None;
        });
        return (found, isComplete);
    }

    /// <summary>Closes the connections to other brokers.</summary>
    public void Close() => Brokers.Close();

    private int FindCoordinator(string group) =>
        Image.Topics.Find(GroupPartition.Topic) is { } topic
            ? topic.Partitions[CoordinatorPartition.GetPartition(group, topic.Partitions.Length)].Leader
            : PartitionImage.NoLeader;

    private Procedure<TResponse?> SendAsync<TResponse>(int brokerId, IMessage request, long timeoutMs, short maxVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> =>
        Procedure.FromCallback<TResponse?>(loop, done => Brokers.Send(brokerId, request, timeoutMs, done, maxVersion));

    private async Procedure<List<Mirrored>> DescribeOnAsync(int brokerId, string mirror)
    {
        if (brokerId == NodeId)
        {
            return await DescribeLedPartitionsAsync(mirror);
        }

        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Mirrors, Name = mirror };
        var response = await SendAsync<DescribeStatisticsResponse>(brokerId, request, StatusTimeoutMs);
        return response?.Mirrors.FirstOrDefault()?.Partitions ?? [];
    }
}
