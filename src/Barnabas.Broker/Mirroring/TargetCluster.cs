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
using Barnabas.Messages;

namespace Barnabas.Broker.Mirroring;

using Mirrored = DescribeStatisticsResponse.Mirrored;

/// <summary>
/// The mirrors' requests to their own cluster. A request for this broker is not sent over the network, because a single node has no
/// credentials for its own listener. Owned by the mirrors' loop, on which all callbacks run.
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

    /// <summary>The latest metadata.</summary>
    public MetadataImage Image => broker.Metadata.Image;

    /// <summary>Queues an action on the mirrors' loop. Any thread may call it.</summary>
    public void Post(Action action) => loop.Post(new ActionTask(action));

    /// <summary>Sends a request to the controller. <paramref name="done"/> receives the response, or null and the error.</summary>
    public void SendToController<TResponse>(IMessage request, Action<TResponse?, ErrorCode> done)
        where TResponse : class, IMessage<TResponse> =>
        dependencies.Controller.Send<TResponse>(
            request,
            ApiTable.Get((ApiKey)request.Schema.Key!).LatestStable,
            TimeoutMs,
            (error, response) => Post(() => done(response, error))
        );

    /// <summary>Sets keys of a resource, and deletes those with the value null. <paramref name="done"/> receives any error.</summary>
    public void SetConfigs(ConfigResource resource, IEnumerable<KeyValuePair<string, string?>> values, Action<ApiError> done) =>
        SendToController<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = (sbyte)resource.Kind,
                        ResourceName = resource.Name,
                        Configs =
                        [
                            .. values.Select(value => new IncrementalAlterConfigsRequest.AlterableConfig
                            {
                                Name = value.Key,
                                Value = value.Value,
                                ConfigOperation = (sbyte)(value.Value is null ? ConfigChangeKind.Delete : ConfigChangeKind.Set),
                            }),
                        ],
                    },
                ],
            },
            (response, error) =>
                done(
                    response?.Responses is [var result]
                        ? new ApiError(result.ErrorCode, result.ErrorMessage)
                        : new ApiError(error == ErrorCode.None ? ErrorCode.UnknownServerError : error, null)
                )
        );

    /// <summary>Returns the status of the partitions of a mirror that this broker leads.</summary>
    public void DescribeLedPartitions(string mirror, Action<List<Mirrored>> done)
    {
        var replicas = broker
            .Replicas.Table.Snapshot()
            .Where(replica =>
                replica.State is { IsLeader: true, Config.Mirror: { IsReadOnly: true } settings } && settings.Mirror == mirror
            )
            .ToList();
        var results = new Mirrored?[replicas.Count];
        var fanOut = new ShardFanOut(() => Post(() => done([.. results.OfType<Mirrored>()])));
        foreach (var (index, replica) in replicas.Index())
        {
            fanOut.Run(replica, () =>
            {
                results[index] = replica.Mirror?.Describe();
            });
        }

        fanOut.End();
    }

    /// <summary>
    /// Collects the status of each partition of some topics from its current leader. A partition is null if its leader does not respond.
    /// </summary>
    public void DescribePartitions(string mirror, IReadOnlyList<MirrorTopic> topics, Action<Dictionary<Uuid, Mirrored?[]>> done)
    {
        var images = topics.ToDictionary(topic => topic.Image.Id, topic => topic.Image);
        var reports = topics.ToDictionary(topic => topic.Image.Id, topic => new Mirrored?[topic.Image.Partitions.Length]);
        var leaders = topics
            .SelectMany(topic => topic.Image.Partitions, (_, partition) => partition.Leader)
            .Where(id => id >= 0)
            .Distinct();
        AsyncSteps.RunConcurrently(leaders.Select(leader => new Action<Action>(next => DescribeOn(leader, mirror, partitions =>
                {
                    foreach (var report in partitions)
                    {
                        if (images.GetValueOrDefault(report.TopicId)?.Find(report.Partition)?.LeaderEpoch == report.LeaderEpoch)
                        {
                            reports[report.TopicId][report.Partition] = report;
                        }
                    }

                    next();
                }))), () => done(reports));
    }

    /// <summary>Creates the offsets topic if no group has needed it yet.</summary>
    public void PrepareGroups(Action done)
    {
        if (Image.Topics.Find(GroupPartition.Topic) is null)
        {
            dependencies.AutoTopics.Create([GroupPartition.Topic], () => Post(done));
        }
        else
        {
            done();
        }
    }

    /// <summary>Sends a request to a group's coordinator.</summary>
    /// <param name="group">The group.</param>
    /// <param name="request">The request for another broker.</param>
    /// <param name="submit">Runs the same request on this broker, and passes the response to its argument on any thread.</param>
    /// <param name="done">Receives the response, or null if the coordinator does not respond.</param>
    /// <param name="maxVersion">The highest version of the request.</param>
    public void SendToCoordinator<TResponse>(
        string group,
        IMessage request,
        Action<Action<TResponse>> submit,
        Action<TResponse?> done,
        short maxVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse>
    {
        var coordinator = FindCoordinator(group);
        if (coordinator == NodeId)
        {
            submit(response => Post(() => done(response)));
        }
        else
        {
            Brokers.Send<TResponse>(coordinator, request, TimeoutMs, response => Post(() => done(response)), maxVersion);
        }
    }

    /// <summary>Lists the groups. <paramref name="done"/> also receives whether all coordinators have responded.</summary>
    public void ListGroups(Action<List<ListGroupsResponse.ListedGroup>, bool> done)
    {
        var request = new ListGroupsRequest();
        var found = new List<ListGroupsResponse.ListedGroup>();
        var isComplete = true;
        var leaders = (Image.Topics.Find(GroupPartition.Topic)?.Partitions ?? []).Select(partition => partition.Leader).ToList();
        var led = Groups.GetLeaderReplicas();
        IEnumerable<Action<Action<ListGroupsResponse?>>> calls =
        [
            .. led.Select(replica => new Action<Action<ListGroupsResponse?>>(reply =>
                GroupCoordinators.Submit(replica, new ListGroupsOperation(request, reply), null)
            )),
            .. leaders
                .Where(id => id != NodeId)
                .Distinct()
                .Select(id => new Action<Action<ListGroupsResponse?>>(reply => Brokers.Send(id, request, StatusTimeoutMs, reply))),
        ];
        AsyncSteps.RunConcurrently(
            calls.Select(call => new Action<Action>(next =>
                call(response =>
                    Post(() =>
                    {
                        found.AddRange(response?.Groups ?? []);
                        isComplete &= response?.ErrorCode == ErrorCode.None;
                        next();
                    })
                )
            )),
            () => done(found, isComplete && led.Count == leaders.Count(id => id == NodeId))
        );
    }

    /// <summary>Closes the connections to other brokers.</summary>
    public void Close() => Brokers.Close();

    private int FindCoordinator(string group) =>
        Image.Topics.Find(GroupPartition.Topic) is { } topic
            ? topic.Partitions[CoordinatorPartition.GetPartition(group, topic.Partitions.Length)].Leader
            : PartitionImage.NoLeader;

    private void DescribeOn(int brokerId, string mirror, Action<List<Mirrored>> done)
    {
        if (brokerId == NodeId)
        {
            DescribeLedPartitions(mirror, done);
            return;
        }

        Brokers.Send<DescribeStatisticsResponse>(
            brokerId,
            new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Mirrors, Name = mirror },
            StatusTimeoutMs,
            response => Post(() => done(response?.Mirrors.FirstOrDefault()?.Partitions ?? []))
        );
    }
}
