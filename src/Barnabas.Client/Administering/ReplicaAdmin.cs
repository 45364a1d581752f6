using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages reassignments, leader elections and log directories. Immutable.</summary>
public sealed class ReplicaAdmin
{
    private static readonly TimeSpan MarkTimeout = TimeSpan.FromSeconds(5);

    private readonly AdminCalls _calls;

    internal ReplicaAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists the reassignments in progress, sorted by partition.</summary>
    public async Task<IReadOnlyList<Reassignment>> ListReassignmentsAsync(CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<ListPartitionReassignmentsResponse>(
                RequestTarget.Any,
                new ListPartitionReassignmentsRequest { TimeoutMs = _calls.BrokerTimeoutMs },
                "reassignments",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return
        [
            .. reply
                .Topics.SelectMany(topic =>
                    topic.Partitions.Select(partition => new Reassignment(
                        new TopicPartition(topic.Name, partition.PartitionIndex),
                        [.. partition.Replicas],
                        [.. partition.AddingReplicas],
                        [.. partition.RemovingReplicas]
                    ))
                )
                .OrderBy(found => found.Partition),
        ];
    }

    /// <summary>Returns the eligible leader replicas (ELR) of a topic, by partition number.</summary>
    /// <exception cref="BarnabasException">The topic does not exist, or the brokers are older than Kafka 4.0.</exception>
    public async Task<IReadOnlyDictionary<int, Successors>> GetEligibleLeadersAsync(
        string topic,
        CancellationToken cancellationToken = default
    )
    {
        var deadline = _calls.Begin(cancellationToken);
        var found = new Dictionary<int, Successors>();
        var request = new DescribeTopicPartitionsRequest { Topics = [new() { Name = topic }] };
        while (true)
        {
            var reply = await _calls
                .SendAsync<DescribeTopicPartitionsResponse>(
                    RequestTarget.Any,
                    request,
                    topic,
                    response => (AdminCalls.GetSingle(response.Topics).ErrorCode, null),
                    deadline
                )
                .ConfigureAwait(false);
            foreach (var partition in AdminCalls.GetSingle(reply.Topics).Partitions)
            {
                found[partition.PartitionIndex] = new Successors(
                    [.. partition.EligibleLeaderReplicas ?? []],
                    [.. partition.LastKnownElr ?? []]
                );
            }

            if (reply.NextCursor is not { } next)
            {
                return found;
            }

            request.Cursor = new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex };
        }
    }

    /// <summary>
    /// Starts reassigning partitions. Each list names the new replicas, with the preferred leader first. A null list cancels a reassignment
    /// in progress.
    /// </summary>
    /// <exception cref="AdminException">Some reassignments were rejected.</exception>
    public Task ReassignAsync(IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> replicas, CancellationToken cancel = default) =>
        ReassignAsync(replicas, mayChangeFactor: true, cancel);

    /// <summary>Moves the leadership of each partition to its preferred replica, which must be in the ISR.</summary>
    /// <param name="partitions">The partitions, or null for all partitions.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The election failed for some partitions.</exception>
    public Task ElectPreferredLeadersAsync(IReadOnlyCollection<TopicPartition>? partitions = null, CancellationToken cancel = default) =>
        ElectAsync(isUnclean: false, partitions, cancel);

    /// <summary>
    /// Elects a leader for partitions that have none, even from outside the ISR. Records that the new leader lacks are lost.
    /// </summary>
    /// <param name="partitions">The partitions.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The election failed for some partitions.</exception>
    public Task ElectUncleanLeadersAsync(IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancel = default) =>
        ElectAsync(isUnclean: true, partitions, cancel);

    /// <summary>Lists the log directories of all live brokers, with their replicas.</summary>
    /// <exception cref="AdminException">Some brokers did not return their directories.</exception>
    public async Task<IReadOnlyList<LogDirInfo>> ListLogDirsAsync(CancellationToken cancel = default)
    {
        var deadline = _calls.Begin(cancel);
        return await ListLogDirsAsync(await _calls.GetBrokerIdsAsync(deadline).ConfigureAwait(false), null, deadline).ConfigureAwait(false);
    }

    /// <summary>Starts moving replicas to another log directory of the same broker.</summary>
    /// <exception cref="AdminException">Some moves were rejected.</exception>
    public async Task MoveToLogDirAsync(
        int broker,
        string path,
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancel = default
    )
    {
        var request = new AlterReplicaLogDirsRequest
        {
            Dirs =
            [
                new()
                {
                    Path = path,
                    Topics =
                    [
                        .. partitions
                            .GroupBy(partition => partition.Topic)
                            .Select(topic => new AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic
                            {
                                Name = topic.Key,
                                Partitions = [.. topic.Select(partition => partition.Partition)],
                            }),
                    ],
                },
            ],
        };
        var reply = await _calls
            .SendAsync<AlterReplicaLogDirsResponse>(
                new RequestTarget.Node(broker),
                request,
                response =>
                    AdminCalls.GetSharedError(response.Results.SelectMany(topic => topic.Partitions).Select(each => each.ErrorCode)),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        foreach (var topic in reply.Results)
        {
            foreach (var each in topic.Partitions)
            {
                var item = $"{new TopicPartition(topic.TopicName, each.PartitionIndex)}";
                if (each.ErrorCode == ErrorCode.UnsupportedVersion)
                {
                    failures.Add(item, new(each.ErrorCode, "a move between log directories needs metadata.version 3.7-IV2 or later"));
                }
                else
                {
                    failures.Check(item, each.ErrorCode);
                }
            }
        }

        failures.ThrowIfAny();
    }

    /// <summary>
    /// Returns topics with the replicas that reassignments are adding, so that these do not count as under-replication. The topics are
    /// unchanged if the controller does not list the reassignments.
    /// </summary>
    internal async Task<IReadOnlyList<TopicInfo>> MarkAddingAsync(IReadOnlyList<TopicInfo> topics, CancellationToken cancellationToken)
    {
        if (!topics.Any(topic => topic.Partitions.Any(partition => partition.IsUnderReplicated)))
        {
            return topics;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(MarkTimeout);
        try
        {
            var running = (await ListReassignmentsAsync(timeout.Token).ConfigureAwait(false)).ToDictionary(each => each.Partition);
            return [.. topics.Select(topic => topic.WithReassignments(running))];
        }
        catch (Exception error) when (error is BarnabasException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return topics;
        }
    }

    /// <summary>Starts moves between log directories, with one request for each target directory.</summary>
    internal Task MoveToLogDirsAsync(IEnumerable<(TopicPartition Partition, int Broker, string Path)> moves, CancellationToken cancel) =>
        Task.WhenAll(
            moves
                .GroupBy(move => (move.Broker, move.Path), move => move.Partition)
                .Select(target => MoveToLogDirAsync(target.Key.Broker, target.Key.Path, [.. target], cancel))
        );

    /// <summary>Lists the log directories of some brokers, with the replicas of some partitions, or of all for null.</summary>
    internal Task<IReadOnlyList<LogDirInfo>> ListLogDirsAsync(
        IEnumerable<int> brokers,
        IEnumerable<TopicPartition>? partitions,
        CancellationToken cancellationToken
    ) => ListLogDirsAsync(brokers, partitions, _calls.Begin(cancellationToken));

    /// <summary>Starts or cancels reassignments, and optionally lets the controller reject a change of the replication factor.</summary>
    internal async Task ReassignAsync(
        IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> replicas,
        bool mayChangeFactor,
        CancellationToken cancel
    )
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            TimeoutMs = _calls.BrokerTimeoutMs,
            AllowReplicationFactorChange = mayChangeFactor,
            Topics =
            [
                .. replicas
                    .GroupBy(each => each.Key.Topic)
                    .Select(topic => new AlterPartitionReassignmentsRequest.ReassignableTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(each => new AlterPartitionReassignmentsRequest.ReassignablePartition
                            {
                                PartitionIndex = each.Key.Partition,
                                Replicas = each.Value is null ? null : [.. each.Value],
                            }),
                        ],
                    }),
            ],
        };
        var reply = await _calls
            .SendAsync<AlterPartitionReassignmentsResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                "reassignments",
                response => (response.ErrorCode, response.ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        foreach (var topic in reply.Responses)
        {
            topic.Partitions.ForEach(each =>
                failures.Check($"{new TopicPartition(topic.Name, each.PartitionIndex)}", each.ErrorCode, each.ErrorMessage)
            );
        }

        failures.ThrowIfAny();
    }

    /// <summary>Runs an election, and returns the result for each partition instead of throwing.</summary>
    internal async Task<IReadOnlyList<(TopicPartition Partition, ErrorCode Error, string? Message)>> TryElectAsync(
        bool isUnclean,
        IReadOnlyCollection<TopicPartition>? partitions,
        CancellationToken cancellationToken
    )
    {
        var request = new ElectLeadersRequest
        {
            ElectionType = (sbyte)(isUnclean ? 1 : 0),
            TimeoutMs = _calls.BrokerTimeoutMs,
            TopicPartitions = partitions is null
                ? null
                :
                [
                    .. partitions
                        .GroupBy(partition => partition.Topic)
                        .Select(topic => new ElectLeadersRequest.TopicPartitionsData
                        {
                            Topic = topic.Key,
                            Partitions = [.. topic.Select(partition => partition.Partition)],
                        }),
                ],
        };
        var reply = await _calls
            .SendAsync<ElectLeadersResponse>(
                RequestTarget.AnyWithoutHedging,
                request,
                "election",
                response => (GetError(response), null),
                _calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        return
        [
            .. reply.ReplicaElectionResults.SelectMany(
                topic => topic.PartitionResult,
                (topic, each) => (new TopicPartition(topic.Topic, each.PartitionId), each.ErrorCode, each.ErrorMessage)
            ),
        ];
    }

    /// <summary>In a ZooKeeper cluster, a broker reports NOT_CONTROLLER for each partition instead of at the top level.</summary>
    private static ErrorCode GetError(ElectLeadersResponse response) =>
        response.ReplicaElectionResults is [{ PartitionResult: [{ ErrorCode: ErrorCode.NotController }, ..] }, ..]
            ? ErrorCode.NotController
            : response.ErrorCode;

    private async Task ElectAsync(bool isUnclean, IReadOnlyCollection<TopicPartition>? partitions, CancellationToken cancellationToken)
    {
        var failures = new AdminFailureCollector();
        foreach (var (partition, error, message) in await TryElectAsync(isUnclean, partitions, cancellationToken).ConfigureAwait(false))
        {
            failures.Check($"{partition}", error == ErrorCode.ElectionNotNeeded ? ErrorCode.None : error, message);
        }

        failures.ThrowIfAny();
    }

    private async Task<IReadOnlyList<LogDirInfo>> ListLogDirsAsync(
        IEnumerable<int> brokers,
        IEnumerable<TopicPartition>? partitions,
        Deadline deadline
    )
    {
        var request = new DescribeLogDirsRequest
        {
            Topics = partitions
                ?.GroupBy(partition => partition.Topic)
                .Select(topic => new DescribeLogDirsRequest.DescribableLogDirTopic
                {
                    Topic = topic.Key,
                    Partitions = [.. topic.Select(partition => partition.Partition)],
                })
                .ToList(),
        };
        var dirs = await AdminCalls
            .ForEachAsync(brokers, async broker =>
            {
                var reply = await _calls
                    .SendAsync<DescribeLogDirsResponse>(
                        new RequestTarget.Node(broker),
                        request,
                        $"broker {broker}",
                        response => (response.ErrorCode, null),
                        deadline
                    )
                    .ConfigureAwait(false);
                return reply.Results.Select(dir => new LogDirInfo(
                    broker,
                    dir.LogDir,
                    dir.TotalBytes < 0 ? null : dir.TotalBytes,
                    dir.UsableBytes < 0 ? null : dir.UsableBytes,
                    dir.ErrorCode != ErrorCode.None,
                    [
                        .. dir
                            .Topics.SelectMany(topic =>
                                topic.Partitions.Select(partition => new ReplicaInfo(
                                    new TopicPartition(topic.Name, partition.PartitionIndex),
                                    partition.PartitionSize,
                                    partition.OffsetLag,
                                    partition.IsFutureKey
                                ))
                            )
                            .OrderBy(replica => replica.Partition),
                    ]
                )
                {
                    IsCordoned = dir.IsCordoned,
                });
            })
            .ConfigureAwait(false);
        return [.. dirs.SelectMany(found => found)];
    }

    /// <summary>The former name of <see cref="GetEligibleLeadersAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<int, Successors>> FindSuccessorsAsync(string topic, CancellationToken cancel = default) =>
        GetEligibleLeadersAsync(topic, cancel);
}
