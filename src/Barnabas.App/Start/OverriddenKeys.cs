using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Logging;
using Barnabas.Operations.Diagnosis;
using Administering = Barnabas.Client.Administering;

namespace Barnabas.App.Start;

/// <summary>Logs the static settings of a started node that have no effect, because a dynamic one takes precedence. Stateless.</summary>
internal static class OverriddenKeys
{
    public static void Warn(BrokerConfig config, OperatorLog log)
    {
        foreach (var entry in ConfigDescriber.Broker(config, [.. config.Dynamic.Keys, .. config.DynamicDefault.Keys]))
        {
            var synonyms = entry.Synonyms.Select(each => new Administering.ConfigSynonym(
                each.Name,
                each.Value,
                (Administering.ConfigSource)each.Source
            ));
            if (OverrideDiagnosis.Check(config.NodeId, entry.Name, [.. synonyms]) is { } finding)
            {
                log.Warn(StartCommand.ConfigurationSource, finding.Message);
            }
        }
    }
}
