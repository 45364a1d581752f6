using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Simulates the brokers of other nodes by sending their requests to the controller.</summary>
internal sealed class SimulatedBrokers(QuorumFixture fixture)
{
    private readonly Dictionary<int, long> _epochs = [];
    private ulong _incarnations;

    /// <summary>Returns the epoch of the broker's latest registration.</summary>
    public long GetEpoch(int id) => _epochs[id];

    public BrokerImage? Find(int id) => fixture.Image.Brokers.Find(id);

    /// <summary>
    /// Creates the registration request of a new incarnation. <paramref name="isClean"/> means that the previous one shut down cleanly.
    /// </summary>
    public BrokerRegistrationRequest CreateRegistration(int id, bool isClean = false)
    {
        var request = fixture.CreateRegistration(isClean ? _epochs[id] : -1);
        (request.BrokerId, request.LogDirs, request.IncarnationId) = (id, [new Uuid(77, (ulong)id)], new Uuid(77, ++_incarnations));
        return request;
    }

    /// <summary>Sends a registration, and stores the broker epoch if it succeeds.</summary>
    public ErrorCode Register(BrokerRegistrationRequest request)
    {
        var response = fixture.Send<BrokerRegistrationResponse>(request);
        if (response.ErrorCode == ErrorCode.None)
        {
            _epochs[request.BrokerId] = response.BrokerEpoch;
        }

        return response.ErrorCode;
    }

    /// <summary>Registers and unfences brokers.</summary>
    public void Start(params int[] ids)
    {
        foreach (var id in ids)
        {
            Assert.Equal(ErrorCode.None, Register(CreateRegistration(id)));
            SendHeartbeat(id);
        }
    }

    /// <summary>Sends the heartbeat of a caught-up broker. By default, it requests to be unfenced.</summary>
    public BrokerHeartbeatResponse SendHeartbeat(int id, Action<BrokerHeartbeatRequest>? change = null)
    {
        var response = fixture.SendHeartbeat(_epochs[id], heartbeat =>
        {
            heartbeat.BrokerId = id;
            change?.Invoke(heartbeat);
        });
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response;
    }

    /// <summary>Advances the clock while only the given brokers send heartbeats.</summary>
    public void AdvanceSeconds(int seconds, params int[] alive)
    {
        for (var i = 0; i < seconds; i++)
        {
            fixture.Host.Advance(1000);
            foreach (var id in alive)
            {
                SendHeartbeat(id);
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
            Assignments =
            [
                .. partitions.Select(
                    (ids, i) => new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = [.. ids] }
                ),
            ],
        };
        Assert.Equal(ErrorCode.None, fixture.Send<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }).Topics[0].ErrorCode);
    }

    /// <summary>Sends AlterPartition from the partition's leader.</summary>
    public void AlterIsr(string topic, int index, List<int> isr, ErrorCode expected = ErrorCode.None)
    {
        var image = fixture.Image.Topics.Find(topic)!;
        var partition = image.Partitions[index];
        var proposal = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index,
            LeaderEpoch = partition.LeaderEpoch,
            PartitionEpoch = partition.PartitionEpoch,
            NewIsrWithEpochs = isr.ConvertAll(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = _epochs[id] }),
        };
        var response = fixture.Send<AlterPartitionResponse>(
            new AlterPartitionRequest
            {
                BrokerId = partition.Leader,
                BrokerEpoch = _epochs[partition.Leader],
                Topics = [new() { TopicId = image.Id, Partitions = [proposal] }],
            }
        );
        Assert.Equal(expected, response.Topics[0].Partitions[0].ErrorCode);
    }

    /// <summary>Formats the partition's leader, leader epoch and ISR.</summary>
    public string DescribePartition(string topic, int index = 0)
    {
        var partition = fixture.Image.Topics.Find(topic)!.Partitions[index];
        return $"leader {partition.Leader} epoch {partition.LeaderEpoch} isr {string.Join(',', partition.Isr)}";
    }
}
