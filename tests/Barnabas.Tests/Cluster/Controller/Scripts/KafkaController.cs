using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller.Scripts;

/// <summary>An Apache Kafka 4.3.1 controller without brokers, in a separate process. Its metadata is read from its log.</summary>
internal sealed class KafkaController : IScriptedController, IDisposable
{
    private readonly TempFolder _root = new();
    private readonly KafkaServerProcess _server;
    private readonly WireClient _client;

    public KafkaController(params string[] features)
    {
        var port = Ports.Take();
        var properties = Path.Join(_root.Path, "controller.properties");
        File.WriteAllText(
            properties,
            $"""
            process.roles=controller
            node.id=100
            listeners=CONTROLLER://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{port}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT
            log.dirs={Path.Join(_root.Path, "data")}
            broker.session.timeout.ms=600000
            auto.leader.rebalance.enable=false
            """
        );
        KafkaServerProcess.Run([
            "storage",
            "format",
            "--standalone",
            "-t",
            QuorumFixture.ClusterId,
            "-c",
            properties,
            .. features.SelectMany(level => new[] { "--feature", level }),
        ]);
        _server = KafkaServerProcess.Start(properties, port);
        _client = new WireClient(port);
    }

    /// <inheritdoc/>
    public MetadataImage Image
    {
        get
        {
            var images = new ImageHistory(new MetadataPublisher());
            using var log = new FileStream(
                Path.Join(_root.Path, "data", MetadataLog.DirectoryName, "00000000000000000000.log"),
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite
            );
            var bytes = new byte[log.Length];
            log.ReadExactly(bytes);
            new MetadataImageReader(images).Read(bytes);
            return images.Latest;
        }
    }

    /// <inheritdoc/>
    public TResponse Send<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse> => _client.Call<TResponse>(request, request.Schema.Versions.Highest);

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
        _root.Dispose();
    }
}
