using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
namespace Barnabas.Cluster.Controller;

/// <summary>
/// Holds that <c>min.insync.replicas</c> is one number for the whole cluster while eligible leader replicas are kept, which are counted by
/// it. Stateless.
/// </summary>
internal static class ClusterMinInsync
{
    /// <summary>The key.</summary>
    public const string Key = "min.insync.replicas";

    /// <summary>The records that go with switching eligible leader replicas on.</summary>
    public static void Settle(ControllerMachine machine, Decision<MetadataRecord> decision)
    {
        var configs = machine.Image.Configs;
        if (configs.Find(ConfigResource.ClusterDefault, Key) is null)
        {
            var value = machine.Settings.MinInsyncReplicasDefault.ToString(CultureInfo.InvariantCulture);
            decision.Add(ConfigChanges.Record(ConfigResource.ClusterDefault, Key, value));
        }

        foreach (var config in configs.All)
        {
            if (IsOneBroker(config.Resource) && config.Values.Find(Key) is not null)
            {
                decision.Add(ConfigChanges.Record(config.Resource, Key, null));
            }
        }
    }

    /// <summary>Refuses changes that would give brokers numbers of their own, or the cluster none.</summary>
    public static Refusal Check(
        ControllerMachine machine, ConfigResource resource, IReadOnlyList<ConfigChange> changes, IReadOnlyDictionary<string, string> after)
    {
        if (!LeaderElection.KeepsEligible(machine.Image))
        {
            return Refusal.None;
        }

        if (IsOneBroker(resource) && changes.Any(change => change.Key == Key))
        {
            return Refused("Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
        }

        return resource == ConfigResource.ClusterDefault && machine.Image.Configs.Find(ConfigResource.ClusterDefault, Key) is not null && !after.ContainsKey(Key)
            ? Refused("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.")
            : Refusal.None;
    }

    private static bool IsOneBroker(ConfigResource resource) => resource is { Kind: ConfigKind.Broker, Name.Length: > 0 };

    private static Refusal Refused(string message) => new(ErrorCode.InvalidConfig, message);
}
