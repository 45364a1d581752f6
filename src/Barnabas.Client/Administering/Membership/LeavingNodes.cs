using Barnabas.Base;

namespace Barnabas.Client.Administering.Membership;

/// <summary>Records in the cluster's configuration which nodes are leaving or have left. Immutable.</summary>
internal sealed class LeavingNodes(Admin admin)
{
    public const string CordonKey = "cordoned.log.dirs";

    /// <summary>The ID is part of the key, because brokers hide the values of keys that they do not know.</summary>
    private const string RemovedPrefix = "barnabas.decommissioned.node.";

    /// <summary>Returns the command that lets a broker receive replicas again.</summary>
    public static ShellCommand GetUncordonCommand(int broker) => new("config unset", "broker", $"{broker}", CordonKey);

    /// <summary>Sets or removes the cordon of all log directories. Returns false if that fails because the broker is down.</summary>
    /// <exception cref="BarnabasException">The cluster rejects the change.</exception>
    public async Task<bool> SetCordonAsync(int broker, bool isCordoned, bool isDown, CancellationToken cancellationToken)
    {
        (string, ConfigOperation, string?) change =
            isCordoned ? (CordonKey, ConfigOperation.Set, "*") : (CordonKey, ConfigOperation.Delete, null);
        try
        {
            await admin.Configs.AlterAsync(ConfigResource.Broker(broker), [change], validateOnly: false, cancellationToken, isDown)
                .ConfigureAwait(false);
            return true;
        }
        catch (BarnabasException error) when (isDown && error.Error == ErrorCode.InvalidRequest)
        {
            return false;
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed)
        {
            throw new ArgumentException($"cannot change {CordonKey} of broker {broker}: that needs AlterConfigs on the cluster", error);
        }
    }

    /// <summary>Records that nodes are decommissioned, which distinguishes a repeated command from a mistyped ID.</summary>
    public Task MarkRemovedAsync(IEnumerable<int> nodes, CancellationToken cancellationToken) => admin.Configs.SetAsync(
        ConfigResource.AllBrokers, nodes.ToDictionary(node => $"{RemovedPrefix}{node}", string? (_) => "true"), cancellationToken);

    /// <summary>Returns those of some nodes that were never decommissioned.</summary>
    public async Task<List<int>> ExceptRemovedAsync(IEnumerable<int> nodes, CancellationToken cancellationToken)
    {
        var entries = await admin.Configs.DescribeAsync(ConfigResource.AllBrokers, cancellationToken).ConfigureAwait(false);
        return [.. nodes.Where(node => !entries.Any(entry => entry.Name == $"{RemovedPrefix}{node}"))];
    }
}
