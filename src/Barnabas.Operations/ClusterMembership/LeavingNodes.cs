using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Protocol;

namespace Barnabas.Operations.ClusterMembership;

/// <summary>Records in the cluster's configuration which nodes are leaving or have left. Immutable.</summary>
internal sealed class LeavingNodes(Admin admin)
{
    public const string CordonKey = "cordoned.log.dirs";

    private const string AllDirs = "*";

    /// <summary>Returns the command that reverses the drain of a broker, before or after it. It restores an earlier cordon.</summary>
    /// <exception cref="BarnabasException">The broker rejects the request, or does not respond.</exception>
    public async Task<ShellCommand> GetReversalAsync(BrokerInfo broker, CancellationToken cancellationToken)
    {
        var (current, previous) = broker.IsFenced ? default : await ReadCordonAsync(broker.Id, cancellationToken).ConfigureAwait(false);
        return GetCommand(broker.Id, current == AllDirs ? previous : current);
    }

    /// <summary>Returns the command that lets a running broker receive replicas again, after all its directories were cordoned.</summary>
    /// <inheritdoc cref="GetReversalAsync" path="/exception"/>
    public async Task<ShellCommand> GetUncordonCommandAsync(int broker, CancellationToken cancellationToken)
    {
        var (current, previous) = await ReadCordonAsync(broker, cancellationToken).ConfigureAwait(false);
        return GetCommand(broker, current == AllDirs ? previous : null);
    }

    /// <summary>Sets or removes the cordon of all log directories. Returns false if that fails because the broker is down.</summary>
    /// <exception cref="BarnabasException">The cluster rejects the change.</exception>
    public async Task<bool> SetCordonAsync(int broker, bool isCordoned, bool isDown, CancellationToken cancellationToken)
    {
        // Only a running broker describes its configuration.
        var (current, previous) = isDown ? default : await ReadCordonAsync(broker, cancellationToken).ConfigureAwait(false);
        Dictionary<string, string?> values = new() { [CordonKey] = isCordoned ? AllDirs : null };
        if (!isCordoned || (current != AllDirs && current != previous))
        {
            values[DecommissionKeys.PreviousCordon] = isCordoned ? current : null;
        }

        var changes = values.Select(each => (each.Key, each.Value is null ? ConfigOperation.Delete : ConfigOperation.Set, each.Value));
        try
        {
            await admin
                .Configs.AlterAsync(ConfigResource.Broker(broker), changes, validateOnly: false, cancellationToken, isDown)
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
    public Task MarkRemovedAsync(IEnumerable<int> nodes, CancellationToken cancellationToken) =>
        admin.Configs.SetAsync(
            ConfigResource.AllBrokers,
            nodes.ToDictionary(node => $"{DecommissionKeys.RemovedPrefix}{node}", string? (_) => "true"),
            cancellationToken
        );

    /// <summary>Returns those of some nodes that were never decommissioned.</summary>
    public async Task<List<int>> ExceptRemovedAsync(IEnumerable<int> nodes, CancellationToken cancellationToken)
    {
        var entries = await admin.Configs.DescribeAsync(ConfigResource.AllBrokers, cancellationToken).ConfigureAwait(false);
        return [.. nodes.Where(node => !entries.Any(entry => entry.Name == $"{DecommissionKeys.RemovedPrefix}{node}"))];
    }

    private static ShellCommand GetCommand(int broker, string? cordon) =>
        cordon is null
            ? new("config unset", "broker", $"{broker}", CordonKey)
            : new("config set", "broker", $"{broker}", $"{CordonKey}={cordon}");

    /// <summary>Returns a broker's dynamic cordon, and the one that its last drain has replaced.</summary>
    private async Task<(string? Current, string? Previous)> ReadCordonAsync(int broker, CancellationToken cancellationToken)
    {
        var entries = await admin.Configs.DescribeAsync(ConfigResource.Broker(broker), cancellationToken).ConfigureAwait(false);
        return (Find(CordonKey), Find(DecommissionKeys.PreviousCordon));

        string? Find(string key) => entries.FirstOrDefault(entry => entry.Name == key && entry.Source == ConfigSource.Broker)?.Value;
    }
}
