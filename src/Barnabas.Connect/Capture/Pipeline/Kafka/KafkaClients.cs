using Barnabas.Client;
using Barnabas.Client.Consuming;
using Barnabas.Client.Producing;
using Barnabas.Connect.Capture.Config;

namespace Barnabas.Connect.Capture.Pipeline.Kafka;

/// <summary>Creates the Kafka clients of a capture. The user's settings override the defaults, but not the guarantees. Immutable.</summary>
internal sealed class KafkaClients(string name, Action<ClientOptions> configure)
{
    public KafkaClients(CaptureSettings settings, CaptureLog? log = null)
        : this(settings.Name, options =>
        {
            options.OnWarning = log?.Warning;
            options.SetAll(settings.Kafka.Where(setting => options.IsKnownKey(setting.Key)));
        })
    {
    }

    public string Name => name;

    public string StateTopic => $"_capture.{name}";

    /// <summary>The ID of the group, which is also the transactional ID.</summary>
    public string GroupId => $"capture.{name}";

    public Admin CreateAdmin() => new(Configure(new AdminOptions()));

    /// <summary>Creates the producer, which fences every earlier producer of the capture.</summary>
    public ProducerCore CreateProducer()
    {
        var options = Configure(new ProducerOptions { BufferBytes = 32 << 20, LingerMs = 20, DisposeTimeoutMs = 2000 });
        options.TransactionalId = GroupId;

        // Records that are unsent at disposal belong to an aborted transaction, and are read from the database again.
        return new ProducerCore(options.ToConnectionSettings() with { OnDataLoss = _ => { } }, options.ToSettings());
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

    private ConsumerOptions ConfigureConsumer()
    {
        var options = Configure(new ConsumerOptions
        {
            SessionTimeoutMs = KafkaSettings.SessionTimeoutMs, HeartbeatIntervalMs = KafkaSettings.HeartbeatMs, BufferBytes = 4 << 20,
            MaxFetchBytes = 1 << 20, DisposeTimeoutMs = 2000,
        });
        options.GroupId = null;
        options.EnableAutoCommit = false;
        options.IsolationLevel = ConsumerIsolationLevel.ReadCommitted;
        options.OffsetReset = OffsetReset.Earliest;
        return options;
    }

    private T Configure<T>(T options)
        where T : ClientOptions
    {
        options.ClientId = GroupId;
        configure(options);
        options.OnWarning ??= _ => { };
        return options;
    }
}
