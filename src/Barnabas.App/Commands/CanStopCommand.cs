using System.Globalization;
using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.App.Commands;

/// <summary>
/// <c>barnabas cluster can-stop</c>: asks a running cluster whether it can do without some of its nodes, before somebody stops them. Stateless.
/// </summary>
internal static class CanStopCommand
{
    /// <summary>The exit codes of the process.</summary>
    public const int Yes = 0, No = 1, Unknown = 2;

    private const short MetadataVersion = 12, ConfigsVersion = 4, QuorumVersion = 1;
    private const sbyte TopicResource = 2;
    private const int AgainMs = 100;
    private const string MinInSync = "min.insync.replicas";
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(5);

    /// <summary>Writes the answer; the exit code of the process.</summary>
    public static int Run(ReadOnlySpan<string> args, TextWriter output)
    {
        var nodes = new SortedSet<int>();
        List<HostAndPort> servers;
        BrokerAccess access;
        try
        {
            (servers, access) = BrokerAccess.Parse(args, other => nodes.Add(
                int.TryParse(other, NumberStyles.None, CultureInfo.InvariantCulture, out var node) ? node : throw new ArgumentException(
                    $"can-stop takes node IDs, --brokers HOST:PORT, {ClusterFlags.FileOption} FILE and -X KEY=VALUE, but not {other}")));
        }
        catch (Exception fault) when (ToolRun.IsExpected(fault))
        {
            return Tell(fault.Message);
        }

        return nodes.Count == 0 ? Tell("can-stop needs the number of a node, for example: barnabas cluster can-stop 2") : Ask(nodes, servers, access, output);
    }

    private static int Ask(SortedSet<int> nodes, List<HostAndPort> servers, BrokerAccess access, TextWriter output)
    {
        using var patience = new CancellationTokenSource(TimeMax);
        try
        {
            var problems = ProblemsAsync(nodes, servers, access, patience.Token).GetAwaiter().GetResult();
            output.WriteLine(problems.Count == 0 ? "yes" : "no");
            problems.ForEach(problem => output.WriteLine($"  {problem}"));
            return problems.Count == 0 ? Yes : No;
        }
        catch (OperationCanceledException)
        {
            return Tell($"{string.Join(" and ", servers)} did not say all that is needed within {TimeMax.TotalSeconds} s");
        }
        catch (StartupException fault)
        {
            return Tell(fault.Message);
        }
        finally
        {
            patience.Cancel();
        }
    }

    private static async Task<List<string>> ProblemsAsync(
        SortedSet<int> nodes, List<HostAndPort> servers, BrokerAccess access, CancellationToken patience)
    {
        var (metadata, minInSync) = await FirstAsync(servers, access, AskBrokerAsync, patience).ConfigureAwait(false);
        HostAndPort[] brokers = [.. metadata.Brokers.Select(broker => new HostAndPort(broker.Host, broker.Port))];
        var quorum = await FirstAsync(brokers, access, AskQuorumAsync, patience).ConfigureAwait(false);
        var known = metadata.Brokers.Select(broker => broker.NodeId).Concat(quorum.CurrentVoters.Select(voter => voter.ReplicaId))
            .Concat(metadata.Topics.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.ReplicaNodes)).ToHashSet();
        if (nodes.Except(known).ToList() is { Count: > 0 } strangers)
        {
            throw new StartupException($"the cluster has no node {string.Join(", ", strangers)}; it has {string.Join(", ", known.Order())}");
        }

        return
        [
            .. StopJudgement.OfPartitions(nodes, metadata.Topics, topic => minInSync[topic]),
            .. StopJudgement.OfQuorum(nodes, quorum) is { } problem ? [problem] : (string[])[],
        ];
    }

    // What every broker knows: the topics, and how many replicas in sync each of them needs.
    private static async Task<TopicsOfCluster?> AskBrokerAsync(
        BrokerConnection broker, CancellationToken patience)
    {
        var metadata = await broker.AskAsync<MetadataResponse>(
            new MetadataRequest { Topics = null, AllowAutoTopicCreation = false }, MetadataVersion, patience).ConfigureAwait(false);
        var configs = await broker.AskAsync<DescribeConfigsResponse>(
            new DescribeConfigsRequest
            {
                Resources = [.. metadata.Topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = TopicResource, ResourceName = topic.Name!, ConfigurationKeys = [MinInSync],
                })],
            },
            ConfigsVersion,
            patience).ConfigureAwait(false);
        return new TopicsOfCluster(
            metadata, metadata.Topics.ToDictionary(topic => topic.Name!, topic => MinInSyncOf(topic.Name!, configs), StringComparer.Ordinal));
    }

    private static int MinInSyncOf(string topic, DescribeConfigsResponse configs) => configs.Results.Find(result => result.ResourceName == topic) switch
    {
        { Configs: [{ Value: { } value }] } => int.Parse(value, CultureInfo.InvariantCulture),

        // It was deleted in between, and needs nothing any more.
        { ErrorCode: ErrorCode.UnknownTopicOrPartition } => 1,
        var other => throw new StartupException(
            $"the cluster does not say {MinInSync} of the topic {topic} ({other?.ErrorCode}); to ask for it takes the right describe-configs"),
    };

    // Only the leader of the quorum knows who follows; brokers of Kafka ask it themselves.
    private static async Task<DescribeQuorumResponse.PartitionData?> AskQuorumAsync(BrokerConnection broker, CancellationToken patience)
    {
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] };
        var answer = await broker.AskAsync<DescribeQuorumResponse>(request, QuorumVersion, patience).ConfigureAwait(false);
        return answer.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None, CurrentVoters.Count: > 0 } quorum] }] ? quorum : null;
    }

    // All at once, as any may be silent; and again while some answer that they do not know, as after the loss of a leader.
    private static async Task<T> FirstAsync<T>(
        IReadOnlyList<HostAndPort> servers, BrokerAccess access, Func<BrokerConnection, CancellationToken, Task<T?>> ask, CancellationToken patience)
        where T : class
    {
        while (true)
        {
            var problems = new List<string>();
            await foreach (var asked in Task.WhenEach(servers.Select(server => TryAsync(server, access, ask, patience))).ConfigureAwait(false))
            {
                var (answer, problem) = await asked.ConfigureAwait(false);
                if (answer is not null)
                {
                    return answer;
                }

                problems.AddRange(problem is null ? [] : [problem]);
            }

            if (problems.Count == servers.Count)
            {
                throw new StartupException(string.Join("; ", problems));
            }

            await Task.Delay(AgainMs, patience).ConfigureAwait(false);
        }
    }

    private static async Task<(T? Answer, string? Problem)> TryAsync<T>(
        HostAndPort server, BrokerAccess access, Func<BrokerConnection, CancellationToken, Task<T?>> ask, CancellationToken patience)
        where T : class
    {
        try
        {
            using var broker = await BrokerConnection.ConnectAsync(server, access, patience).ConfigureAwait(false);
            return (await ask(broker, patience).ConfigureAwait(false), null);
        }
        catch (SocketException fault)
        {
            return (null, $"nothing answers at {server}: {fault.Message}");
        }
        catch (Exception fault) when (fault is MalformedException or EndOfStreamException)
        {
            return (null, $"what answers at {server} is not a broker, or needs authentication; pass {ClusterFlags.FileOption} FILE");
        }
        catch (Exception fault) when (fault is AuthenticationException or IOException)
        {
            return (null, $"{server}: {fault.Message}");
        }
    }

    private static int Tell(string sentence)
    {
        WrongCall.Tell(sentence);
        return Unknown;
    }

    /// <summary>The topics of a cluster, and how many replicas in sync each of them needs.</summary>
    private sealed record TopicsOfCluster(MetadataResponse Metadata, Dictionary<string, int> MinInSync);
}
