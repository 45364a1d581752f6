using Barnabas.Client.Administering;
using Barnabas.Client.Connections;

namespace Barnabas.Client;

/// <summary>
/// Looks at a cluster and changes it. One for the whole program is enough: any thread may call, and connections are shared. Calls throw a
/// <see cref="BarnabasException"/> when the cluster refuses or does not answer; those that name several things, an <see cref="AdminException"/>
/// that says which of them failed.
/// </summary>
public sealed class Admin : IAsyncDisposable, IDisposable
{
    private readonly ClientCore _client;

    /// <summary>Makes an admin client, which connects when it has something to ask.</summary>
    /// <param name="options">Copied.</param>
    /// <exception cref="ArgumentException">The options contradict each other, or name no broker.</exception>
    public Admin(AdminOptions options)
    {
        // What a call waits for ends before the call itself, which can say then why.
        var connections = options.ToConnections();
        var limitMs = Math.Max((int)(options.CallTimeoutMs * 0.9), 1);
        _client = new ClientCore(connections with { RequestTimeoutMs = Math.Min(connections.RequestTimeoutMs, limitMs) });
        var calls = new AdminCalls(_client, options.CallTimeoutMs);
        Topics = new TopicAdmin(calls);
        Configs = new ConfigAdmin(calls);
        Cluster = new ClusterAdmin(calls);
        Groups = new GroupAdmin(calls);
        Transactions = new TransactionAdmin(calls);
        Replicas = new ReplicaAdmin(calls);
        Quorum = new QuorumAdmin(calls);
        Acls = new AclAdmin(calls);
        Quotas = new QuotaAdmin(calls);
        Users = new UserAdmin(calls);
        Tokens = new TokenAdmin(calls);
    }

    /// <summary>Topics, their partitions and records.</summary>
    public TopicAdmin Topics { get; }

    /// <summary>Settings of topics, brokers and groups.</summary>
    public ConfigAdmin Configs { get; }

    /// <summary>The cluster, its brokers and features.</summary>
    public ClusterAdmin Cluster { get; }

    /// <summary>Groups of consumers, their members and offsets.</summary>
    public GroupAdmin Groups { get; }

    /// <summary>Transactions and the producers behind them.</summary>
    public TransactionAdmin Transactions { get; }

    /// <summary>Which brokers and disks have partitions, and who leads them.</summary>
    public ReplicaAdmin Replicas { get; }

    /// <summary>The controllers and their votes.</summary>
    public QuorumAdmin Quorum { get; }

    /// <summary>Rules on who may do what.</summary>
    public AclAdmin Acls { get; }

    /// <summary>What clients are held to.</summary>
    public QuotaAdmin Quotas { get; }

    /// <summary>Users and their passwords.</summary>
    public UserAdmin Users { get; }

    /// <summary>Delegation tokens.</summary>
    public TokenAdmin Tokens { get; }

    /// <summary>Ends the calls that wait, and closes the connections.</summary>
    public ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>As <see cref="DisposeAsync"/>, blocking.</summary>
    public void Dispose() => _client.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
