using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;

namespace Barnabas.App.Commands.Cluster;

/// <summary>
/// <c>barnabas cluster can-stop</c>: checks whether a running cluster stays available without some of its nodes. Stateless.
/// </summary>
internal static class CanStopCommand
{
    public const string Name = "can-stop";

    /// <summary>The exit codes. Every error, including a usage error, is <see cref="Unknown"/>.</summary>
    public const int Yes = 0,
        No = 1,
        Unknown = 2;

    private const short MetadataVersion = 12,
        ConfigsVersion = 4,
        QuorumVersion = 1;
    private const sbyte TopicResource = 2;
    private const int RetryBackoffMs = 100,
        WaitIntervalMs = 1000;
    private const string MinIsrKey = "min.insync.replicas";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public static Command CreateCommand()
    {
        var nodes = new Argument<string[]>("node") { Description = "The IDs of the nodes to stop", Arity = ArgumentArity.OneOrMore };
        var wait = new Option<int?>("--wait")
        {
            Description = "Wait at most this many seconds for the missing replicas and voters that prevent a yes. Default: 0",
        }.AtLeast(0);
        var command = new Command(
            Name,
            "Check whether the cluster stays available without some nodes. Exits with 0 for yes, 1 for no, and 2 for an error"
        )
        {
            nodes,
            wait,
        };
        NodeProbe.AddOptions(command);
        command.SetAction(parsed => Run(parsed, parsed.GetRequiredValue(nodes), TimeSpan.FromSeconds(parsed.GetValue(wait) ?? 0)));
        return command;
    }

    private static int Run(ParseResult parsed, string[] nodes, TimeSpan wait)
    {
        try
        {
            var ids = new SortedSet<int>(nodes.Select(NodeIds.Parse));
            var problems = WaitForAnswer(ids, new NodeProbe(parsed), wait);
            var output = parsed.InvocationConfiguration.Output;
            output.WriteLine(problems.Count == 0 ? "yes" : "no");
            problems.ForEach(problem => output.WriteLine($"  {problem}"));
            return problems.Count == 0 ? Yes : No;
        }
        catch (Exception error) when (error is not BrokenPipeException && CommandRunner.IsExpected(error))
        {
            ErrorOutput.Report(error.Message);
            return Unknown;
        }
    }

    private static List<string> WaitForAnswer(SortedSet<int> nodes, NodeProbe probe, TimeSpan wait)
    {
        var watch = Stopwatch.StartNew();
        string? reported = null;
        for (var lastAnswer = TimeSpan.Zero; ; Thread.Sleep(WaitIntervalMs))
        {
            using var timeout = new CancellationTokenSource(Timeout);
            try
            {
                var (problems, canImprove) = FindProblemsAsync(nodes, probe, timeout.Token).GetAwaiter().GetResult();
                if (!canImprove || watch.Elapsed >= wait)
                {
                    return problems;
                }

                lastAnswer = watch.Elapsed;
                if (problems[0] != reported)
                {
                    reported = problems[0];
                    ErrorOutput.Report($"waiting, because {reported}");
                }
            }
            catch (Exception error)
                when (error is IOException or InvalidDataException && watch.Elapsed < wait && watch.Elapsed - lastAnswer < wait / 10)
            {
                // An election or a DNS failure ends soon, but a cluster that is down must not delay the stop for the whole wait.
            }
            finally
            {
                // Closes the connections to servers that have not responded.
                timeout.Cancel();
            }
        }
    }

    private static async Task<(List<string> Problems, bool CanImprove)> FindProblemsAsync(
        SortedSet<int> nodes,
        NodeProbe probe,
        CancellationToken cancellationToken
    )
    {
        var first = await QueryAnyAsync(probe, probe.Servers, DescribeTopics, "", cancellationToken).ConfigureAwait(false);
        var metadata = first.Metadata;
        var running = metadata.Brokers.Select(broker => new BrokerInfo(broker.NodeId, broker.Host, broker.Port, null, IsFenced: false));

        // This request has a separate timeout, because a silent broker matters only if it holds a remaining replica.
        var reading = ConditionReport.ReadAsync(running, probe.Settings, Timeout / 2, CancellationToken.None);
        var stopping = metadata.Brokers.Where(broker => nodes.Contains(broker.NodeId));
        var own = await Task.WhenAll(stopping.Select(broker => TryOwnViewAsync(new(broker.Host, broker.Port), probe, cancellationToken)))
            .ConfigureAwait(false);
        var views = own.OfType<ClusterTopics>().Prepend(first).ToList();
        BrokerAddress[] brokers = [.. metadata.Brokers.Select(broker => new BrokerAddress(broker.Host, broker.Port))];
        var quorum = await QueryAnyAsync(probe, brokers, DescribeQuorum, ": no active controller responds", cancellationToken)
            .ConfigureAwait(false);
        var known = metadata
            .Brokers.Select(broker => broker.NodeId)
            .Concat(quorum.Voters.Select(voter => voter.Id))
            .Concat(metadata.Topics.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.ReplicaNodes))
            .ToHashSet();
        if (nodes.Except(known).ToList() is { Count: > 0 } unknown)
        {
            throw new ArgumentException($"the cluster has no node {string.Join(", ", unknown)}; it has {string.Join(", ", known.Order())}");
        }

        List<string> problems =
        [
            .. views.SelectMany(view => StopCheck.CheckPartitions(nodes, view.Topics, topic => view.MinIsr[topic])).Distinct(),
            .. StopCheck.CheckQuorum(nodes, quorum) is { } problem ? [problem] : (string[])[],
        ];
        var reports = await reading.ConfigureAwait(false);
        List<string> damage = [.. StopCheck.CheckDamage(nodes, first.Topics, topic => first.MinIsr[topic], reports)];
        problems.AddRange(damage);
        if (problems.Count == 0 && StopCheck.FindUnknownDamage(nodes, first.Topics, reports) is { } reason)
        {
            throw new IOException(reason);
        }

        return (
            problems,
            damage.Count > 0 || views.Exists(view => StopCheck.CanImprove(nodes, view.Topics, topic => view.MinIsr[topic], quorum))
        );
    }

    // A broker that is cut off from the controller still lists itself in the ISRs. So a broker that stops is asked too, because
    // its stop changes nothing if it is the one that is cut off.
    private static async Task<ClusterTopics?> TryOwnViewAsync(BrokerAddress broker, NodeProbe probe, CancellationToken cancellationToken)
    {
        try
        {
            var query = TryQueryAsync(probe, broker, DescribeTopics, cancellationToken);
            return (await query.WaitAsync(Timeout / 3, cancellationToken).ConfigureAwait(false)).Result;
        }
        catch (Exception error) when (error is TimeoutException or OperationCanceledException)
        {
            return null;
        }
    }

    private static ClusterTopics DescribeTopics(DirectConnection broker)
    {
        var metadata = broker.Send<MetadataResponse>(
            new MetadataRequest { Topics = null, AllowAutoTopicCreation = false },
            MetadataVersion
        );
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. metadata.Topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = TopicResource,
                    ResourceName = topic.Name!,
                    ConfigurationKeys = [MinIsrKey],
                }),
            ],
        };
        var configs = broker.Send<DescribeConfigsResponse>(request, ConfigsVersion);
        return new ClusterTopics(
            metadata,
            metadata.Topics.ToDictionary(topic => topic.Name!, topic => GetMinIsr(topic.Name!, configs), StringComparer.Ordinal)
        );
    }

    private static int GetMinIsr(string topic, DescribeConfigsResponse configs) =>
        configs.Results.Find(result => result.ResourceName == topic) switch
        {
            { Configs: [{ Value: { } value }] } => int.Parse(value, CultureInfo.InvariantCulture),

            // The topic was deleted between the two requests.
            { ErrorCode: ErrorCode.UnknownTopicOrPartition } => 1,
            var result => throw new InvalidDataException(
                $"cannot read {MinIsrKey} of topic {topic} ({result?.ErrorCode}); the command needs describe-configs on every topic"
            ),
        };

    // Returns null if the broker cannot describe the quorum. Only the quorum leader can, but Kafka brokers forward the request to it.
    private static QuorumInfo? DescribeQuorum(DirectConnection broker)
    {
        var response = broker.Send<DescribeQuorumResponse>(QuorumRequests.CreateRequest(), QuorumVersion);
        return response.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None, CurrentVoters.Count: > 0 }] }]
            ? QuorumAdmin.ToInfo(response)
            : null;
    }

    // Queries all servers concurrently, because any of them may hang. Retries while a server responds without a result, as during an
    // election.
    private static async Task<T> QueryAnyAsync<T>(
        NodeProbe probe,
        IReadOnlyList<BrokerAddress> servers,
        Func<DirectConnection, T?> query,
        string timeoutCause,
        CancellationToken cancellationToken
    )
        where T : class
    {
        try
        {
            while (true)
            {
                var problems = new List<string>();
                var attempts = servers.Select(server => TryQueryAsync(probe, server, query, cancellationToken));
                await foreach (var attempt in Task.WhenEach(attempts).ConfigureAwait(false))
                {
                    var (result, problem) = await attempt.ConfigureAwait(false);
                    if (result is not null)
                    {
                        return result;
                    }

                    problems.AddRange(problem is null ? [] : [problem]);
                }

                if (problems.Count == servers.Count)
                {
                    throw new IOException(string.Join("; ", problems));
                }

                await Task.Delay(RetryBackoffMs, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException error)
        {
            throw new IOException(
                $"cannot get the cluster state from {string.Join(", ", servers)} within {Timeout.TotalSeconds} s{timeoutCause}",
                error
            );
        }
    }

    private static async Task<(T? Result, string? Problem)> TryQueryAsync<T>(
        NodeProbe probe,
        BrokerAddress server,
        Func<DirectConnection, T?> query,
        CancellationToken cancellationToken
    )
        where T : class
    {
        try
        {
            return (await probe.RunAsync(server, query, cancellationToken).ConfigureAwait(false), null);
        }
        catch (SocketException error)
        {
            return (null, $"cannot connect to {server}: {error.Message}");
        }
        catch (Exception error) when (error is MalformedException or EndOfStreamException)
        {
            return (null, $"{server} is not a broker, or needs authentication; pass {ConnectionOptions.FileOption} FILE");
        }
        catch (Exception error) when (error is AuthenticationException or IOException or UnsupportedVersionException)
        {
            return (null, $"{server}: {error.Message}");
        }
    }

    /// <summary>The topics of a cluster, and the <c>min.insync.replicas</c> of each.</summary>
    private sealed record ClusterTopics(MetadataResponse Metadata, Dictionary<string, int> MinIsr)
    {
        public IEnumerable<TopicInfo> Topics => Metadata.Topics.Select(TopicAdmin.ToInfo);
    }
}
