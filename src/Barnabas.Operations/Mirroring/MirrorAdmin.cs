using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Operations.Mirroring;

/// <summary>Reads and changes the keys of exact-mode mirrors and their topics, and reads their status. Immutable.</summary>
internal sealed class MirrorAdmin(Admin admin)
{
    /// <summary>The reason for a wait that needs nothing from the operator.</summary>
    public const string BrokersAreWorking = "the brokers are applying the change";

    private const int MinPollMs = 20,
        MaxPollMs = 250,
        MaxConcurrentChanges = 50;

    /// <summary>How long a command waits for a broker that the others do not need.</summary>
    private static readonly TimeSpan BrokerTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The client of the cluster that has the mirrors.</summary>
    public Admin Admin => admin;

    /// <summary>Returns the mirrors, sorted by name. It needs DescribeConfigs on the cluster.</summary>
    public async Task<List<MirrorDefinition>> ListAsync(CancellationToken cancellationToken) =>
        await ListAsync(await MirrorBrokers.FindAsync(admin, cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns one mirror.</summary>
    /// <exception cref="ArgumentException">The mirror does not exist. The message suggests a similar name.</exception>
    public async Task<MirrorDefinition> FindAsync(string name, CancellationToken cancellationToken)
    {
        var mirrors = await ListAsync(cancellationToken).ConfigureAwait(false);
        if (mirrors.Find(mirror => mirror.Name == name) is { } found)
        {
            return found;
        }

        List<string> names =
        [
            .. mirrors.Select(mirror => mirror.Name),
            .. from topic in await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)
            where topic.Name.StartsWith(StateTopics.MirrorPrefix, StringComparison.Ordinal)
            select topic.Name[StateTopics.MirrorPrefix.Length..],
        ];
        throw new ArgumentException(
            names.Contains(name)
                ? $"mirror {name} runs in copy mode, to which this command does not apply. Its topics are already writable; to pause or "
                    + "end the mirror, stop 'barnabas mirror run'"
                : $"there is no mirror '{name}'; "
                    + (
                        NearestName.Find(name, names) is { } nearest ? $"did you mean '{nearest}'?"
                        : names.Count > 0 ? $"the cluster has {Wording.List(names)}"
                        : "this cluster has none. A mirror is stored in its target cluster, so check the address"
                    )
        );
    }

    /// <summary>Returns those of the topics that are or were mirror topics, and whose configuration the principal may describe.</summary>
    public async Task<List<MirrorTopic>> FindTopicsAsync(IReadOnlyList<TopicInfo> topics, CancellationToken cancellationToken)
    {
        if (topics.Count == 0)
        {
            return [];
        }

        var offsets = new long[topics.Max(topic => topic.Partitions.Count)];
        string[] keys =
        [
            MirrorTopicSettings.NameKey,
            MirrorTopicSettings.SourceKey,
            MirrorTopicSettings.StateKey,
            MirrorTopicSettings.ReasonKey,
            MirrorTopicSettings.ForcedKey,
            MirrorTopicSettings.FailbacksKey,
            MirrorTopicSettings.LastLagKey,
            MirrorTopicSettings.LastContactKey,
            MirrorTopicSettings.PromotedMsKey,
            MirrorTopicSettings.OptionsKey,
            ScheduleSettings.TargetKey,
            .. new[] { MirrorTopicSettings.EndsKey, MirrorTopicSettings.PromotedEndsKey }.SelectMany(
                key => MirrorTopicSettings.FormatOffsets(key, offsets),
                (_, pair) => pair.Key
            ),
        ];
        var broker = await MirrorBrokers.FindAsync(admin, cancellationToken).ConfigureAwait(false);
        var values = await admin
            .Configs.GetTopicValuesAsync(topics.Select(topic => topic.Name), keys, cancellationToken, broker)
            .ConfigureAwait(false);
        return
        [
            .. from topic in topics
            let settings = MirrorTopicSettings.Read(key => Find(topic, key))
            where settings is not null
            select new MirrorTopic(topic, settings) { ScheduleTarget = Find(topic, ScheduleSettings.TargetKey) },
        ];

        string? Find(TopicInfo topic, string key) => values.GetValueOrDefault((topic.Name, key)) is [_, ..] value ? value : null;
    }

    /// <summary>Returns the status of mirrors. It needs Describe on the cluster, and DescribeConfigs on the topics.</summary>
    /// <param name="mirrors">The mirrors.</param>
    /// <param name="timeout">How long each broker has to report. Null means ten seconds.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<List<MirrorStatus>> DescribeAsync(
        IReadOnlyList<MirrorDefinition> mirrors,
        TimeSpan? timeout,
        CancellationToken cancellationToken
    )
    {
        if (mirrors.Count == 0)
        {
            return [];
        }

        var requestedAt = Stopwatch.GetTimestamp();
        var request = CreateRequest(mirrors is [var only] ? only.Name : "");
        var (reports, coverage) = await ReadReportsAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        var topics = await FindTopicsAsync(await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);
        return
        [
            .. mirrors.Select(mirror =>
                Combine(
                    mirror,
                    topics.FindAll(topic => topic.Settings.Mirror == mirror.Name),
                    reports.FindAll(report => report.Name == mirror.Name),
                    coverage
                ) with
                {
                    RequestedAt = requestedAt,
                }
            ),
        ];
    }

    /// <summary>Returns the status of one mirror.</summary>
    /// <inheritdoc cref="FindAsync" path="/exception"/>
    public async Task<MirrorStatus> DescribeAsync(string name, CancellationToken cancellationToken) =>
        (
            await DescribeAsync([await FindAsync(name, cancellationToken).ConfigureAwait(false)], null, cancellationToken)
                .ConfigureAwait(false)
        )[0];

    /// <summary>Polls the status of a mirror until nothing is left to wait for, and returns the last status.</summary>
    /// <param name="name">The mirror's name.</param>
    /// <param name="findObstacle">Returns the reason to wait, or null to end the wait.</param>
    /// <param name="onWait">Receives each reason.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <inheritdoc cref="FindAsync" path="/exception"/>
    public async Task<MirrorStatus> WaitAsync(
        string name,
        Func<MirrorStatus, string?> findObstacle,
        Action<string> onWait,
        CancellationToken cancellationToken
    )
    {
        for (var delayMs = MinPollMs; ; delayMs = Math.Min(delayMs + MinPollMs, MaxPollMs))
        {
            var status = await DescribeAsync(name, cancellationToken).ConfigureAwait(false);
            if (findObstacle(status) is not { } obstacle)
            {
                return status;
            }

            onWait(obstacle);
            await Task.Delay(delayMs, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the leaders accept records for promoted topics. Producers do not retry the error of a mirror topic.</summary>
    public Task WaitUntilWritableAsync(string name, IReadOnlySet<Uuid> topics, CancellationToken cancellationToken) =>
        WaitForReportsAsync(name, report => !report.Partitions.Exists(each => topics.Contains(each.TopicId)), cancellationToken);

    /// <summary>Waits until the leaders have stopped fetching.</summary>
    public Task WaitUntilStoppedAsync(string name, CancellationToken cancellationToken) =>
        WaitForReportsAsync(name, report => report.IsPaused, cancellationToken);

    /// <summary>Returns the offsets below which the leaders may have compacted the partitions of any topics.</summary>
    public async Task<ILookup<Uuid, DescribeStatisticsResponse.Mirrored>> GetCleanedOffsetsAsync(
        IEnumerable<TopicInfo> topics,
        CancellationToken cancellationToken
    )
    {
        var request = CreateRequest("");
        request.Positions.AddRange(
            topics.SelectMany(
                topic => topic.Partitions,
                (topic, each) => new DescribeStatisticsRequest.Position { TopicId = topic.Id, Partition = each.Partition }
            )
        );
        var (reports, _) = await ReadReportsAsync(request, null, cancellationToken).ConfigureAwait(false);
        return reports.SelectMany(report => report.Partitions).ToLookup(each => each.TopicId);
    }

    /// <summary>Returns why this cluster cannot have mirror topics, or null if it can.</summary>
    public async Task<string?> FindUnsupportedAsync(CancellationToken cancellationToken)
    {
        var (_, coverage) = await ReadReportsAsync(CreateRequest(""), null, cancellationToken).ConfigureAwait(false);
        return coverage.Missing.FirstOrDefault(node => node.Reason == UnknownReason.NotSupported) is { } node
            ? $"broker {node.NodeId} runs Apache Kafka or an earlier version of Barnabas, which cannot keep the offsets of another "
                + "cluster; upgrade it, or copy the topics with 'barnabas mirror run'"
            : null;
    }

    /// <summary>
    /// Changes keys of a mirror in one request, and waits until the brokers show the change, so that the next command finds it on any of
    /// them. A null value deletes a key.
    /// </summary>
    public async Task SetAsync(string name, IReadOnlyDictionary<string, string?> keys, CancellationToken cancellationToken)
    {
        await SetConfigsAsync(
                ConfigResource.AllBrokers,
                keys.ToDictionary(pair => MirrorKeys.GetBrokerKey(name, pair.Key), pair => pair.Value),
                cancellationToken
            )
            .ConfigureAwait(false);
        await WaitForBrokersAsync(
                async (broker, token) =>
                {
                    var stored = (await ListAsync(broker, token).ConfigureAwait(false)).Find(mirror => mirror.Name == name)?.Keys;
                    return keys.All(pair =>
                        stored?.TryGetValue(pair.Key, out var value) == true
                            ? pair.Value is not null && (value is null || value == pair.Value.Trim() || Placeholders.HasAny(pair.Value))
                            : pair.Value is null
                    );
                },
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>Changes or deletes one key of a mirror.</summary>
    public Task SetAsync(string name, string key, string? value, CancellationToken cancellationToken) =>
        SetAsync(name, new Dictionary<string, string?> { [key] = value }, cancellationToken);

    /// <summary>Changes the state of topics. Each change is atomic, but a failure can leave some topics unchanged.</summary>
    /// <param name="topics">The topics.</param>
    /// <param name="state">The new state.</param>
    /// <param name="getKeys">Returns the other keys of a topic that change with its state.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="AdminException">The controller rejects a change.</exception>
    public async Task SetStateAsync(
        IEnumerable<string> topics,
        MirrorState state,
        Func<string, IEnumerable<KeyValuePair<string, string>>> getKeys,
        CancellationToken cancellationToken
    )
    {
        foreach (var chunk in topics.Chunk(MaxConcurrentChanges))
        {
            await Task.WhenAll(chunk.Select(topic => SetTopicStateAsync(topic, state, getKeys(topic), cancellationToken)))
                .ConfigureAwait(false);
        }
    }

    private static DescribeStatisticsRequest CreateRequest(string name) => new() { Kind = (sbyte)StatisticsKind.Mirrors, Name = name };

    private static MirrorStatus Combine(
        MirrorDefinition mirror,
        List<MirrorTopic> topics,
        List<DescribeStatisticsResponse.Mirror> reports,
        Coverage coverage
    )
    {
        // A former leader can still report a partition.
        var partitions = reports
            .SelectMany(report => report.Partitions)
            .OrderByDescending(each => each.LeaderEpoch)
            .DistinctBy(each => (each.TopicId, each.Partition))
            .OrderBy(each => each.Partition)
            .ToLookup(each => each.TopicId);
        return new MirrorStatus(
            mirror,
            topics.ConvertAll(topic =>
                topic with
                {
                    Partitions = [.. partitions[topic.Info.Id].Where(each => each.Partition < topic.Info.Partitions.Count)],
                }
            ),
            reports.Find(report => report.IsSynchronizer),
            coverage.Missing
        )
        {
            HiddenTopics = [.. partitions.Select(topic => topic.First().Topic).Except(topics.Select(topic => topic.Name)).Order()],
        };
    }

    private static bool IsApplied(MirrorState state, Dictionary<string, string?> requested, Dictionary<string, string?> stored)
    {
        bool Matches(string key) => stored.GetValueOrDefault(key) == requested.GetValueOrDefault(key);
        return (state, MirrorTopicSettings.ParseState(stored.GetValueOrDefault(MirrorTopicSettings.StateKey))) switch
        {
            // The other keys differ if another run began the promotion, or if it completed before it could be forced.
            (MirrorState.Promoting, MirrorState.Promoting or MirrorState.Promoted) => true,
            (MirrorState.Truncating, MirrorState.Truncating) => requested.Keys.All(Matches),

            // This state lacks the ends, but the count of failbacks identifies the truncation.
            (MirrorState.Truncating, MirrorState.Mirroring) => Matches(MirrorTopicSettings.FailbacksKey),
            _ => false,
        };
    }

    private async Task SetConfigsAsync(ConfigResource resource, Dictionary<string, string?> values, CancellationToken cancellationToken)
    {
        try
        {
            await admin.Configs.SetAsync(resource, values, cancellationToken).ConfigureAwait(false);
        }
        catch (AdminException error) when (EarlierController.Explain(resource.Name, error.Failures[0].BrokerMessage) is { } explanation)
        {
            throw new BarnabasException(ErrorCode.PolicyViolation, explanation, error);
        }
    }

    private async Task SetTopicStateAsync(
        string topic,
        MirrorState state,
        IEnumerable<KeyValuePair<string, string>> keys,
        CancellationToken cancellationToken
    )
    {
        var values = keys.ToDictionary(pair => pair.Key, string? (pair) => pair.Value);
        values[MirrorTopicSettings.StateKey] = MirrorTopicSettings.FormatState(state);
        try
        {
            await SetConfigsAsync(ConfigResource.Topic(topic), values, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException error)
            when (error.Error == ErrorCode.InvalidConfig && state is MirrorState.Promoting or MirrorState.Truncating)
        {
            // The controller rejects the retry of a change after which the brokers have already reached the next state.
            // Any single broker may lag, but the synchronizer has seen at least the requested state.
            var isApplied = false;
            await WaitForBrokersAsync(
                    async (broker, token) =>
                    {
                        var stored = await admin.Configs.DescribeAsync(ConfigResource.Topic(topic), broker, token).ConfigureAwait(false);
                        if (IsApplied(state, values, stored.ToDictionary(entry => entry.Name, entry => entry.Value)))
                        {
                            isApplied = true;
                        }

                        return true;
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
            if (!isApplied)
            {
                throw;
            }
        }
    }

    private Task WaitForReportsAsync(
        string name,
        Func<DescribeStatisticsResponse.Mirror, bool> condition,
        CancellationToken cancellationToken
    ) =>
        WaitForBrokersAsync(
            async (broker, token) =>
            {
                var response = await admin
                    .Calls.SendAsync<DescribeStatisticsResponse>(
                        new RequestTarget.Node(broker),
                        CreateRequest(name),
                        each => each.ErrorCode,
                        admin.Calls.Begin(token)
                    )
                    .ConfigureAwait(false);
                return response.Mirrors.All(condition);
            },
            cancellationToken
        );

    /// <summary>Waits until a condition holds on each broker with mirrors. One that fails or stays behind is not an error.</summary>
    private async Task WaitForBrokersAsync(Func<int, CancellationToken, Task<bool>> condition, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(BrokerTimeout);
        var brokers = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        await Task.WhenAll(
                brokers.Select(async broker =>
                {
                    try
                    {
                        var isSupported = await MirrorBrokers.IsSupportedAsync(admin, broker, limit.Token).ConfigureAwait(false);
                        while (isSupported && !await condition(broker, limit.Token).ConfigureAwait(false))
                        {
                            await Task.Delay(MinPollMs, limit.Token).ConfigureAwait(false);
                        }
                    }
                    catch (Exception error) when (error is BarnabasException or OperationCanceledException)
                    {
                        cancellationToken.ThrowIfCancellationRequested();
                    }
                })
            )
            .ConfigureAwait(false);
    }

    private async Task<List<MirrorDefinition>> ListAsync(int? broker, CancellationToken cancellationToken) =>
        [
            .. from entry in await admin.Configs.DescribeAsync(ConfigResource.AllBrokers, broker, cancellationToken).ConfigureAwait(false)
            let key = MirrorKeys.ParseBrokerKey(entry.Name)
            where key is not null
            group KeyValuePair.Create(key.Value.Key, entry.Value) by key.Value.Mirror into keys
            let mirror = new MirrorDefinition(keys.Key, keys.ToDictionary())
            where mirror.Find(MirrorKeys.BootstrapServers) is not null
            select mirror,
        ];

    private async Task<(List<DescribeStatisticsResponse.Mirror> Reports, Coverage Coverage)> ReadReportsAsync(
        DescribeStatisticsRequest request,
        TimeSpan? timeout,
        CancellationToken cancellationToken
    )
    {
        var (responses, coverage) = await admin
            .Statistics.SendToAllAsync(request, timeout ?? BrokerTimeout, cancellationToken)
            .ConfigureAwait(false);
        return coverage.IsDenied
            ? throw new BarnabasException(ErrorCode.ClusterAuthorizationFailed, coverage.Missing[0].Message)
            : ([.. responses.Values.SelectMany(response => response.Mirrors)], coverage);
    }
}
