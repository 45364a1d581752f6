using Barnabas.Client;
using Barnabas.Client.Consuming;
using Barnabas.Client.Producing;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Runtime;

/// <summary>
/// Creates the clients of a capture or a mirror for one cluster. The user's settings override the defaults, but not the guarantees.
/// Immutable.
/// </summary>
internal sealed class KafkaClients(ConnectorKind kind, string name, Action<ClientOptions> configure)
{
    public KafkaClients(ConnectorKind kind, string name, IReadOnlyDictionary<string, string> settings, ConnectLog? log = null)
        : this(kind, name, options =>
        {
            options.OnWarning = log?.Warning;
            options.SetAll(settings.Where(setting => options.IsKnownKey(setting.Key)));
        }) { }

    public ConnectorKind Kind => kind;

    public string Name => name;

    public string StateTopic => kind.StateTopicPrefix + name;

    /// <summary>The ID of the group, which is also the transactional ID.</summary>
    public string GroupId => $"{kind.Noun}.{name}";

    public Admin CreateAdmin() => new(Configure(new AdminOptions()));

    /// <summary>Creates the producer, which fences every earlier producer with this name.</summary>
    public ProducerCore CreateProducer()
    {
        var options = Configure(
            new ProducerOptions
            {
                BufferBytes = kind.BufferBytes,
                LingerMs = 20,
                DisposeTimeoutMs = 2000,
            }
        );
        options.TransactionalId = GroupId;

        // Records that are unsent at disposal belong to an aborted transaction, and are read from the source again.
        return new ProducerCore(
            options.ToConnectionSettings() with
            {
                OnDataLoss = _ => { },
            },
            options.ToSettings() with
            {
                CompressesOversizedRecords = kind.AcceptsOversizedRecords,
                BuffersOversizedRecords = kind.AcceptsOversizedRecords,
            },
            kind.AllowsAutoCreation
        );
    }

    /// <summary>Creates a producer without a transactional ID, which does not disturb the active instance.</summary>
    public Producer<string?, byte[]?> CreateRequestProducer()
    {
        var options = Configure(new ProducerOptions());
        options.TransactionalId = null;
        return new Producer<string?, byte[]?>(options);
    }

    public Consumer<string?, byte[]?> CreateStateReader() => new(ConfigureConsumer());

    public Consumer<string?, byte[]?> CreateMember(IRebalanceListener listener)
    {
        var options = ConfigureConsumer();
        options.GroupId = GroupId;
        options.RebalanceListener = listener;

        // Only the classic protocol lets a client choose its session timeout. With this assignor, a new member displaces no owner.
        options.GroupProtocol = GroupProtocol.Classic;
        options.Assignors = [GroupAssignor.CooperativeSticky];
        return new Consumer<string?, byte[]?>(options);
    }

    /// <summary>Applies the user's settings to options that contain the defaults.</summary>
    public T Configure<T>(T options)
        where T : ClientOptions
    {
        options.ClientId = GroupId;
        configure(options);

        // A connector replaces no librdkafka producer, so the advice to keep that partitioner would be wrong.
        options.ComesFromLibrdkafka = false;
        options.OnWarning ??= _ => { };
        return options;
    }

    /// <summary>Returns the options of a consumer without a group, which reads committed records.</summary>
    public ConsumerOptions ConfigureConsumer()
    {
        var options = Configure(
            new ConsumerOptions
            {
                SessionTimeoutMs = KafkaSettings.SessionTimeoutMs,
                HeartbeatIntervalMs = KafkaSettings.HeartbeatMs,
                BufferBytes = 4 << 20,
                MaxFetchBytes = 1 << 20,
                DisposeTimeoutMs = 2000,
            }
        );
        options.GroupId = null;
        options.EnableAutoCommit = false;
        options.IsolationLevel = ConsumerIsolationLevel.ReadCommitted;
        options.OffsetReset = OffsetReset.Earliest;
        return options;
    }
}
