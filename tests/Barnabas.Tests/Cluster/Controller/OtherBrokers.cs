using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Simulates the brokers of other nodes by sending their requests to the controller.</summary>
internal sealed class OtherBrokers(QuorumFixture fixture)
{
    private readonly Dictionary<int, long> _epochs = [];
    private ulong _starts;

    /// <summary>Returns the epoch of the broker's latest registration.</summary>
    public long EpochOf(int id) => _epochs[id];

    public BrokerImage? Find(int id) => fixture.Image.Brokers.Find(id);

    /// <summary>
    /// Creates the registration request of a new incarnation. <paramref name="isClean"/> means that the previous one shut down cleanly.
    /// </summary>
    public BrokerRegistrationRequest Registration(int id, bool isClean = false)
    {
        var request = fixture.Registration(isClean ? _epochs[id] : -1);
        (request.BrokerId, request.LogDirs, request.IncarnationId) = (id, [new Uuid(77, (ulong)id)], new Uuid(77, ++_starts));
        return request;
    }

    /// <summary>Sends a registration, and stores the broker epoch if it succeeds.</summary>
    public ErrorCode Register(BrokerRegistrationRequest request)
    {
        var answer = fixture.Ask<BrokerRegistrationResponse>(request);
        if (answer.ErrorCode == ErrorCode.None)
        {
            _epochs[request.BrokerId] = answer.BrokerEpoch;
        }

        return answer.ErrorCode;
    }

    /// <summary>Registers and unfences brokers.</summary>
    public void Start(params int[] ids)
    {
        foreach (var id in ids)
        {
            Assert.Equal(ErrorCode.None, Register(Registration(id)));
            Beat(id);
        }
    }

    /// <summary>Sends the heartbeat of a caught-up broker. By default, it requests to be unfenced.</summary>
    public BrokerHeartbeatResponse Beat(int id, Action<BrokerHeartbeatRequest>? change = null)
    {
        var answer = fixture.Beat(_epochs[id], beat =>
        {
            beat.BrokerId = id;
            change?.Invoke(beat);
        });
        Assert.Equal(ErrorCode.None, answer.ErrorCode);
        return answer;
    }

    /// <summary>Advances the clock while only the given brokers send heartbeats.</summary>
    public void Pass(int seconds, params int[] alive)
    {
        for (var i = 0; i < seconds; i++)
        {
            fixture.Host.Advance(1000);
            foreach (var id in alive)
            {
                Beat(id);
            }
        }
    }

    /// <summary>Creates a topic with one partition for each replica list.</summary>
    public void Create(string name, params int[][] partitions)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [.. partitions.Select((ids, i) => new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = [.. ids] })],
        };
        Assert.Equal(ErrorCode.None, fixture.Ask<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }).Topics[0].ErrorCode);
    }

    /// <summary>Sends AlterPartition from the partition's leader.</summary>
    public void SayIsr(string topic, int index, List<int> isr)
    {
        var image = fixture.Image.Topics.Find(topic)!;
        var partition = image.Partitions[index];
        var wish = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index, LeaderEpoch = partition.LeaderEpoch, PartitionEpoch = partition.PartitionEpoch,
            NewIsrWithEpochs = isr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = _epochs[id] }),
        };
        var answer = fixture.Ask<AlterPartitionResponse>(new AlterPartitionRequest
        {
            BrokerId = partition.Leader, BrokerEpoch = _epochs[partition.Leader], Topics = [new() { TopicId = image.Id, Partitions = [wish] }],
        });
        Assert.Equal(ErrorCode.None, answer.Topics[0].Partitions[0].ErrorCode);
    }

    /// <summary>Formats the partition's leader, leader epoch and ISR.</summary>
    public string Partition(string topic, int index = 0)
    {
        var partition = fixture.Image.Topics.Find(topic)!.Partitions[index];
        return $"leader {partition.Leader} epoch {partition.LeaderEpoch} isr {string.Join(',', partition.Isr)}";
    }
}
