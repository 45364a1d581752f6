using Barnabas.Client.Administering;
using Barnabas.Client.Connections;

namespace Barnabas.Client;

/// <summary>
/// Inspects and manages a cluster. One instance is enough for an application: any thread may call it, and calls share connections.
/// </summary>
/// <remarks>Every operation throws <see cref="BarnabasException"/> if the cluster rejects it or does not respond within
/// <see cref="AdminOptions.CallTimeout"/>. An operation on multiple items throws <see cref="AdminException"/>, which lists the items that
/// failed. Cancellation ends the wait, but does not undo a request that was already sent.</remarks>
public sealed class Admin : IAsyncDisposable, IDisposable
{
    private readonly ClientCore _client;

    /// <summary>Creates an admin client, which connects on first use.</summary>
    /// <param name="options">The options. Later changes to them have no effect.</param>
    /// <exception cref="ArgumentException">The options are inconsistent, or contain no bootstrap server.</exception>
    public Admin(AdminOptions options)
    {
        // Requests time out before the call does, so that the call can report the underlying cause.
        var connections = options.ToConnectionSettings();
        var limitMs = Math.Max((int)(options.CallTimeoutMs * 0.9), 1);
        _client = new ClientCore(connections with { RequestTimeoutMs = Math.Min(connections.RequestTimeoutMs, limitMs) });
        var calls = Calls = new AdminCalls(_client, options.CallTimeoutMs);
        Topics = new TopicAdmin(calls);
        Configs = new ConfigAdmin(calls);
        Cluster = new ClusterAdmin(calls);
        ShareGroups = new ShareGroupAdmin(calls);
        Groups = new GroupAdmin(calls, ShareGroups);
        Transactions = new TransactionAdmin(calls);
        Replicas = new ReplicaAdmin(calls);
        Quorum = new QuorumAdmin(calls);
        Acls = new AclAdmin(calls);
        Quotas = new QuotaAdmin(calls);
        Users = new UserAdmin(calls);
        Tokens = new TokenAdmin(calls);
        Schedules = new ScheduleAdmin(calls);
    }

    /// <summary>Manages topics, partitions and records.</summary>
    public TopicAdmin Topics { get; }

    /// <summary>Manages the configuration of topics, brokers and groups.</summary>
    public ConfigAdmin Configs { get; }

    /// <summary>Describes the cluster and its brokers, and manages feature levels.</summary>
    public ClusterAdmin Cluster { get; }

    /// <summary>Manages groups of every type, their members and their offsets.</summary>
    public GroupAdmin Groups { get; }

    /// <summary>Manages the start offsets of share groups.</summary>
    public ShareGroupAdmin ShareGroups { get; }

    /// <summary>Inspects and aborts transactions, and describes producers.</summary>
    public TransactionAdmin Transactions { get; }

    /// <summary>Manages reassignments, leader elections and log directories.</summary>
    public ReplicaAdmin Replicas { get; }

    /// <summary>Manages the KRaft controller quorum.</summary>
    public QuorumAdmin Quorum { get; }

    /// <summary>Manages access control lists (ACLs).</summary>
    public AclAdmin Acls { get; }

    /// <summary>Manages client quotas.</summary>
    public QuotaAdmin Quotas { get; }

    /// <summary>Manages SCRAM credentials.</summary>
    public UserAdmin Users { get; }

    /// <summary>Manages delegation tokens.</summary>
    public TokenAdmin Tokens { get; }

    /// <summary>Creates schedule topics, and lists the records that wait in them.</summary>
    public ScheduleAdmin Schedules { get; }

    /// <summary>Sends requests for diagnoses and cluster operations, which the public API does not cover.</summary>
    internal AdminCalls Calls { get; }

    /// <summary>The connections, for reading records without a consumer.</summary>
    internal ClientCore Core => _client;

    /// <summary>Fails pending calls, and closes all connections.</summary>
    public ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>The blocking form of <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => _client.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
