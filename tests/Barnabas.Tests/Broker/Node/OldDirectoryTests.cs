using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Expands a single node that an earlier version wrote into a three-node cluster.</summary>
[Trait("Category", "Slow")]
public sealed class OldDirectoryTests : IAsyncLifetime
{
    private const string CorpusName = "barnabas-0.1.0-0e2504a-killed";
    private readonly List<TestNode> _nodes = [];
    private readonly TempFolder _folder = new();

    public ValueTask InitializeAsync()
    {
        var ports = Enumerable.Range(0, 3).Select(_ => Ports.Take()).ToList();
        for (var id = 1; id <= ports.Count; id++)
        {
            var node = TestNode.With(
                ["data"],
                [
                    .. HistorySettings.BrokerSettings.Select(setting => $"{setting.Key}={setting.Value}"),
                    $"node.id={id}",
                    $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{ports[id - 1]}",
                    "controller.quorum.bootstrap.servers="
                        + (id == 1 ? $"127.0.0.1:{ports[0]}" : string.Join(',', ports.Select(port => $"127.0.0.1:{port}"))),
                    "controller.quorum.auto.join.enable=true",
                ]
            );
            node.OpensController = true;
            _nodes.Add(node);
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    [Fact]
    public async Task Topics_groups_and_transactions_are_on_the_new_nodes_when_the_first_stops()
    {
        var written = Corpus.Unpack(CorpusName, _folder.At("corpus"));
        Directory.Move(written.DataDirectory, _nodes[0].At("data"));

        // Start at the recorded time, so that state that expires, such as producers, is still there.
        var time = new ShiftedTime(DateTimeOffset.FromUnixTimeMilliseconds(written.NowMs));
        _nodes.ForEach(node => node.Time = time);
        await _nodes[0].Start();
        var before = BrokerDump.Capture(_nodes[0].Port);
        await Task.WhenAll(_nodes[1].Start(), _nodes[2].Start());
        using (var client = _nodes[0].Connect())
        {
            var topics = Topics(_nodes[0]);
            var request = new AlterPartitionReassignmentsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    .. topics.Select(topic => new AlterPartitionReassignmentsRequest.ReassignableTopic
                    {
                        Name = topic.Name!,
                        Partitions =
                        [
                            .. topic.Partitions.Select(p => new AlterPartitionReassignmentsRequest.ReassignablePartition
                            {
                                PartitionIndex = p.PartitionIndex,
                                Replicas = [2, 1, 3],
                            }),
                        ],
                    }),
                ],
            };
            Assert.Equal(ErrorCode.None, client.Call<AlterPartitionReassignmentsResponse>(request, 1).ErrorCode);
        }

        Polling.Until(() => Topics(_nodes[0]).TrueForAll(topic => topic.Partitions.TrueForAll(partition => partition.IsrNodes.Count == 3)));

        // The first node is needed until there are three voters, because a quorum of two tolerates no failure.
        Polling.Until(() => _nodes.Voters().Count == 3);
        await _nodes[0].Stop();

        // On a busy host, the third node may have become the leader instead of the second.
        Polling.Until(() =>
        {
            using var client = _nodes[1].Connect();
            client.Call<ElectLeadersResponse>(new ElectLeadersRequest { TopicPartitions = null, TimeoutMs = 30_000 }, 2);
            return Topics(_nodes[1]).TrueForAll(topic => topic.Partitions.TrueForAll(partition => partition.LeaderId == 2));
        });
        var difference = DumpComparison.AfterRestart(
            WithoutDeletedProducers(before),
            WithoutDeletedProducers(BrokerDump.Capture(_nodes[1].Port))
        );
        Assert.True(difference.Length == 0, difference);
    }

    // A new replica does not learn of producers whose records were deleted.
    private static List<string> WithoutDeletedProducers(List<string> picture)
    {
        var trimmedPrefixes = picture
            .Where(line => line.StartsWith("partition ", StringComparison.Ordinal) && !line.Contains(" start=0 ", StringComparison.Ordinal))
            .Select(line => $"producer {line.Split(' ')[1]} ")
            .ToList();
        return picture.FindAll(line => !trimmedPrefixes.Exists(start => line.StartsWith(start, StringComparison.Ordinal)));
    }

    /// <summary>A clock that runs in real time from a given start.</summary>
    private sealed class ShiftedTime(DateTimeOffset start) : TimeProvider
    {
        private readonly long _startTimestamp = Stopwatch.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => start + Stopwatch.GetElapsedTime(_startTimestamp);
    }

    private static List<MetadataResponse.MetadataResponseTopic> Topics(TestNode node)
    {
        using var client = node.Connect();
        return client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics;
    }
}
