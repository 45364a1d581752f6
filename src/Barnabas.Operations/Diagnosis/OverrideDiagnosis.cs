using System.Globalization;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Finds static settings of brokers that have no effect, because a dynamic one takes precedence. Stateless.</summary>
internal static class OverrideDiagnosis
{
    /// <summary>Returns the finding for one key, given its values in order of precedence, or null.</summary>
    public static Finding? Check(int node, string key, IReadOnlyList<ConfigSynonym> values)
    {
        if (
            values is not [{ Source: ConfigSource.Broker or ConfigSource.AllBrokers } effective, ..]
            || effective.Name != key
            || values.FirstOrDefault(each => each.Source == ConfigSource.File) is not { Value: not null } ignored
            || ignored.Value == effective.Value
        )
        {
            return null;
        }

        // The controller stores this key when it creates the cluster, and rejects its removal. An operator has chosen any other override.
        var isMinIsr = key == "min.insync.replicas";
        var (scope, target) = effective.Source == ConfigSource.Broker ? ("dynamic", $"{node}") : ("cluster-wide", "all");
        var command = isMinIsr
            ? new ShellCommand("config set broker", target, $"{key}={ignored.Value}")
            : new ShellCommand("config unset broker", target, key);
        return new(
            ConfigDiagnosis.About,
            $"{ignored.Name}={ignored.Value} of node {node} has no effect, because the {scope} setting {key}={effective.Value} "
                + $"takes precedence: run {command}, or change the node's configuration",
            IsProblem: isMinIsr
                && int.TryParse(ignored.Value, CultureInfo.InvariantCulture, out var wanted)
                && int.TryParse(effective.Value, CultureInfo.InvariantCulture, out var actual)
                && actual < wanted
        );
    }
}
