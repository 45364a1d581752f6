using Barnabas.Shared;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests a Barnabas observer of a Kafka controller.</summary>
[Trait("Category", "Slow")]
public sealed class LogFollowerPeerTests : IDisposable
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";
    private readonly TempFolder _root = new();

    public void Dispose() => _root.Dispose();

    [PeerFact(Need.Kafka)]
    public async Task Observer_replicates_a_Kafka_controllers_log_byte_for_byte()
    {
        var (port, controllerPort) = (Ports.Take(), Ports.Take());
        var properties = KafkaServerProcess.WriteProperties(_root.Path, port, controllerPort);
        KafkaServerProcess.Run("storage", "format", "--standalone", "--cluster-id", Cluster, "--config", properties);
        using var kafka = KafkaServerProcess.Start(properties, port);
        KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--create", "--topic", "first", "--partitions", "3");
        using var observer = new Observer(Path.Join(_root.Path, "observer"), Cluster, controllerPort);
        await observer.CatchUp();
        Assert.Equal(3, observer.Image.Topics.Find("first")!.Partitions.Length);
        Assert.Equal(1, observer.Driver.Status.LeaderId);
        KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--create", "--topic", "second");
        Polling.Until(() => observer.Image.Topics.Find("second") is not null);
        await observer.Stop();
        kafka.Stop();
        var ours = observer.Log;
        Assert.True(ours.Length > 1000);
        Assert.Equal(Observer.ReadLog(Path.Join(_root.Path, "data"))[..ours.Length], ours);
    }
}
