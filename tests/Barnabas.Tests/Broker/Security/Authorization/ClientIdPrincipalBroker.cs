using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>A broker with an authorizer that uses each request's client ID as its principal. Owned by its test.</summary>
internal sealed class ClientIdPrincipalBroker : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly MemoryStream _log = new();
    private BrokerNode _node = null!;

    public int Port => _node.ClientAddresses[0].Port;

    /// <summary>The path that tests use as the audit file.</summary>
    public string AuditFile => _folder.At("audit.jsonl");

    /// <summary>The broker's log, as JSON lines.</summary>
    public string Log
    {
        get
        {
            lock (_log)
            {
                return System.Text.Encoding.UTF8.GetString(_log.ToArray());
            }
        }
    }

    /// <summary>Starts a broker with <c>key=value</c> settings, in which AUDIT is replaced by <see cref="AuditFile"/>.</summary>
    public static async Task<ClientIdPrincipalBroker> Start(params string[] settings)
    {
        var broker = new ClientIdPrincipalBroker();
        string[] all =
        [
            "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "advertised.listeners=PLAINTEXT://127.0.0.1:0",
            $"log.dirs={broker._folder.At("data")}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:admin",
            "offsets.topic.num.partitions=5",
            "share.coordinator.state.topic.num.partitions=1",
            "transaction.state.log.num.partitions=5",
            .. settings,
        ];
        broker._node = await BrokerNode.StartAsync(
            new BrokerNodeOptions
            {
                Config = BrokerConfig.FromSettings(
                    all.Select(setting => setting.Split('=', 2))
                        .GroupBy(parts => parts[0])
                        .Select(same =>
                            KeyValuePair.Create(same.Key, same.Last()[1].Replace("AUDIT", broker.AuditFile, StringComparison.Ordinal))
                        )
                ),
                Log = new OperatorLog(Stream.Synchronized(new LockedStream(broker._log)), isJson: true, LogLevel.Info),
                WrapHandler = handler => new PrincipalFromClientIdHandler(handler),
            }
        );
        return broker;
    }

    public JsonKafkaConnection Connect(string user) => new(Port, user);

    /// <summary>Stops the broker. Its files remain until it is disposed.</summary>
    public Task Stop() => _node.DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _folder.Dispose();
    }

    private sealed class PrincipalFromClientIdHandler(IRequestHandler handler) : IRequestHandler
    {
        public ApiKey Key => handler.Key;

        public void Handle(Request request)
        {
            var name = System.Text.Encoding.UTF8.GetString(request.ClientId);
            if (request.Connection.Principal.Name != name)
            {
                request.Connection.Principal = new Principal(Principal.UserType, name);
            }

            handler.Handle(request);
        }
    }

    private sealed class LockedStream(MemoryStream inner) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => inner.Length;

        public override long Position
        {
            get => inner.Position;
            set => throw new NotSupportedException();
        }

        public override void Write(byte[] buffer, int offset, int count)
        {
            lock (inner)
            {
                inner.Write(buffer, offset, count);
            }
        }

        public override void Flush() { }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
