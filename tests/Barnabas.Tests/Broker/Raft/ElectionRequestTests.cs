using System.Net;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Compares a single voter's responses to Vote, BeginQuorumEpoch and EndQuorumEpoch with Kafka's.</summary>
public sealed class ElectionRequestTests : IDisposable
{
    private const string Answers = """
        vote of another cluster: 104
        vote without a topic: 42
        vote on another topic: 42
        vote on another partition: 42
        vote for another node: 125 1@0
        vote for another directory: 125 1@0
        vote of an older epoch: 74 1@0
        vote of an older epoch for another node: 74 1@0
        vote without a node ID: 42 1@0
        vote with a log of its own epoch: 42 1@0
        vote with a negative end offset: 42 1@0
        vote with an impossible log of an older epoch: 42 1@0
        pre-vote: 0 1@0
        pre-vote with a log of a future epoch: 42 1@0
        begin of another cluster: 104
        begin without a topic: 42
        begin for another node: 125 1@0
        begin of an older epoch: 74 1@0
        begin without a node ID: 42 1@0
        begin of itself: 0 1@0
        end of another cluster: 104
        end without a topic: 42
        end of an older epoch: 74 1@0
        end without a node ID: 42 1@0
        end of itself: 0 1@0

        """;

    // Kafka closes the connection for these requests.
    private const string OwnAnswers = """
        begin of another leader: 42 1@0
        end of another leader: 42 1@0

        """;

    private readonly string _root = Directory.CreateTempSubdirectory("election-").FullName;
    private TestClient _client = null!;
    private string _cluster = "";
    private int _epoch;

    public void Dispose()
    {
        _client?.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task Invalid_election_requests_are_rejected_and_the_leader_stays()
    {
        var port = Peer.FreePort();
        await using var node = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}");
        node.OpensController = true;
        await node.Start();
        Assert.Equal(Answers + OwnAnswers, Ask(port, isKafka: false));
    }

    [PeerFact(Need.Peer)]
    [Trait("Category", "Slow")]
    public void Kafka_returns_the_same_responses()
    {
        var (port, controllerPort) = (Peer.FreePort(), Peer.FreePort());
        var properties = Peer.Properties(_root, port, controllerPort);
        Peer.Run("storage", "format", "--standalone", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties);
        using var kafka = Peer.Start(properties, port);
        Assert.Equal(Answers, Ask(controllerPort, isKafka: true));
        kafka.Stop();
    }

    private string Ask(int port, bool isKafka)
    {
        _client = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        _cluster = _client.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 2 }, 1).ClusterId;
        var answers = new StringBuilder();
        _epoch = Vote(_ => { }).Topics[0].Partitions[0].LeaderEpoch;
        void Voted(string what, Action<VoteRequest> change)
        {
            var response = Vote(change);
            var answer = response.Topics.SingleOrDefault()?.Partitions[0];
            Assert.NotEqual(true, answer?.VoteGranted);
            answers.Append(Line(what, response.ErrorCode, answer?.ErrorCode, answer?.LeaderId, answer?.LeaderEpoch));
        }

        Voted("vote of another cluster", vote => vote.ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ");
        Voted("vote without a topic", vote => vote.Topics = []);
        Voted("vote on another topic", vote => vote.Topics[0].TopicName = "a");
        Voted("vote on another partition", vote => Wish(vote).PartitionIndex = 1);
        Voted("vote for another node", vote => (vote.VoterId, Wish(vote).ReplicaEpoch) = (7, _epoch));
        Voted("vote for another directory", vote => (Wish(vote).VoterDirectoryId, Wish(vote).ReplicaEpoch) = (new Uuid(9, 9), _epoch));
        Voted("vote of an older epoch", _ => { });
        Voted("vote of an older epoch for another node", vote => vote.VoterId = 7);
        Voted("vote without a node ID", vote => (Wish(vote).ReplicaId, Wish(vote).ReplicaEpoch) = (-1, _epoch));
        Voted("vote with a log of its own epoch", vote =>
            (Wish(vote).PreVote, Wish(vote).LastOffsetEpoch, Wish(vote).ReplicaEpoch) = (false, _epoch, _epoch));
        Voted("vote with a negative end offset", vote => (Wish(vote).LastOffset, Wish(vote).ReplicaEpoch) = (-1, _epoch));
        Voted("vote with an impossible log of an older epoch", vote => Wish(vote).LastOffset = -1);
        Voted("pre-vote", vote => (Wish(vote).LastOffsetEpoch, Wish(vote).ReplicaEpoch) = (_epoch, _epoch));
        Voted("pre-vote with a log of a future epoch", vote => (Wish(vote).LastOffsetEpoch, Wish(vote).ReplicaEpoch) = (_epoch + 1, _epoch));
        Begun("begin of another cluster", begin => begin.ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ");
        Begun("begin without a topic", begin => begin.Topics = []);
        Begun("begin for another node", begin => begin.VoterId = 7);
        Begun("begin of an older epoch", begin => begin.Topics[0].Partitions[0].LeaderEpoch = _epoch - 1);
        Begun("begin without a node ID", begin => begin.Topics[0].Partitions[0].LeaderId = -1);
        Begun("begin of itself", _ => { });
        Ended("end of another cluster", end => end.ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ");
        Ended("end without a topic", end => end.Topics = []);
        Ended("end of an older epoch", end => end.Topics[0].Partitions[0].LeaderEpoch = _epoch - 1);
        Ended("end without a node ID", end => end.Topics[0].Partitions[0].LeaderId = -1);
        Ended("end of itself", _ => { });
        if (!isKafka)
        {
            Begun("begin of another leader", begin => begin.Topics[0].Partitions[0].LeaderId = 2);
            Ended("end of another leader", end => end.Topics[0].Partitions[0].LeaderId = 2);
        }

        return answers.ToString();

        void Begun(string what, Action<BeginQuorumEpochRequest> change)
        {
            var request = new BeginQuorumEpochRequest
            {
                ClusterId = _cluster,
                VoterId = 1,
                Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { LeaderId = 1, LeaderEpoch = _epoch }] }],
                LeaderEndpoints = [new() { Name = "CONTROLLER", Host = "127.0.0.1", Port = 9 }],
            };
            change(request);
            var response = _client.Call<BeginQuorumEpochResponse>(request, 1);
            var answer = response.Topics.SingleOrDefault()?.Partitions[0];
            answers.Append(Line(what, response.ErrorCode, answer?.ErrorCode, answer?.LeaderId, answer?.LeaderEpoch));
        }

        void Ended(string what, Action<EndQuorumEpochRequest> change)
        {
            var request = new EndQuorumEpochRequest
            {
                ClusterId = _cluster,
                Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { LeaderId = 1, LeaderEpoch = _epoch }] }],
                LeaderEndpoints = [new() { Name = "CONTROLLER", Host = "127.0.0.1", Port = 9 }],
            };
            change(request);
            var response = _client.Call<EndQuorumEpochResponse>(request, 1);
            var answer = response.Topics.SingleOrDefault()?.Partitions[0];
            answers.Append(Line(what, response.ErrorCode, answer?.ErrorCode, answer?.LeaderId, answer?.LeaderEpoch));
        }
    }

    private static VoteRequest.PartitionData Wish(VoteRequest vote) => vote.Topics[0].Partitions[0];

    // The default request has an old epoch, so it cannot change the leader.
    private VoteResponse Vote(Action<VoteRequest> change)
    {
        var request = new VoteRequest
        {
            ClusterId = _cluster,
            VoterId = 1,
            Topics =
            [
                new()
                {
                    TopicName = TopicNames.ClusterMetadata,
                    Partitions = [new() { ReplicaId = 2, ReplicaDirectoryId = new Uuid(2, 2), LastOffset = 1_000_000, PreVote = true }],
                },
            ],
        };
        change(request);
        return _client.Call<VoteResponse>(request, 2);
    }

    // Formats a response with its leader, and its epoch relative to the current one.
    private string Line(string what, ErrorCode top, ErrorCode? error, int? leader, int? epoch) =>
        error is null ? $"{what}: {(int)top}\n" : $"{what}: {(int)error} {leader}@{epoch - _epoch}\n";
}
