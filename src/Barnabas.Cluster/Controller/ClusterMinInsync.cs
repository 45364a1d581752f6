using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
namespace Barnabas.Cluster.Controller;

/// <summary>
/// Enforces a single cluster-wide <c>min.insync.replicas</c> while eligible leader replicas (ELR) are enabled, because ELR depends on that
/// value. Stateless.
/// </summary>
internal static class ClusterMinInsync
{
    public const string Key = "min.insync.replicas";

    /// <summary>Adds the records that enabling ELR requires: sets the cluster default and removes per-broker values.</summary>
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

    /// <summary>Rejects changes that set a per-broker value or remove the cluster default.</summary>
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
