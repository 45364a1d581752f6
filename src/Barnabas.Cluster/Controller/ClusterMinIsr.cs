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
internal static class ClusterMinIsr
{
    public const string Key = "min.insync.replicas";

    /// <summary>Adds the records that enabling ELR requires: sets the cluster default and removes per-broker values.</summary>
    public static void AddEnableElrRecords(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        var configs = stateMachine.Image.Configs;
        if (configs.Find(ConfigResource.ClusterDefault, Key) is null)
        {
            var value = stateMachine.Settings.DefaultMinIsr.ToString(CultureInfo.InvariantCulture);
            decision.Add(ImageRecords.CreateConfig(ConfigResource.ClusterDefault, Key, value));
        }

        foreach (var config in configs.All)
        {
            if (IsSingleBroker(config.Resource) && config.Values.Find(Key) is not null)
            {
                decision.Add(ImageRecords.CreateConfig(config.Resource, Key, null));
            }
        }
    }

    /// <summary>Rejects changes that set a per-broker value or remove the cluster default.</summary>
    public static ApiError Check(
        ControllerStateMachine stateMachine,
        ConfigResource resource,
        IReadOnlyList<ConfigChange> changes,
        IReadOnlyDictionary<string, string> after
    )
    {
        if (!LeaderElection.IsElrEnabled(stateMachine.Image))
        {
            return ApiError.None;
        }

        if (IsSingleBroker(resource) && changes.Any(change => change.Key == Key))
        {
            return CreateError("Eligible leader replicas (ELR) need one min.insync.replicas on all brokers. Set it cluster-wide.");
        }

        return
            resource == ConfigResource.ClusterDefault
            && stateMachine.Image.Configs.Find(ConfigResource.ClusterDefault, Key) is not null
            && !after.ContainsKey(Key)
            ? CreateError("Eligible leader replicas (ELR) need a cluster-wide min.insync.replicas. Change it instead of deleting it.")
            : ApiError.None;
    }

    private static bool IsSingleBroker(ConfigResource resource) => resource is { Kind: ConfigKind.Broker, Name.Length: > 0 };

    private static ApiError CreateError(string message) => new(ErrorCode.InvalidConfig, message);
}
