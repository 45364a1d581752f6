using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Reads the configuration of each broker for the checks that compare it with the cluster. Stateless.</summary>
internal static class ConfigDiagnosis
{
    public const string About = "configuration";

    public static async Task<List<Finding>> RunAsync(Admin admin, ClusterInfo cluster, CancellationToken cancellationToken)
    {
        try
        {
            var findings = await Task.WhenAll(cluster.Brokers.Where(broker => !broker.IsFenced).Select(broker => CheckAsync(broker.Id)))
                .ConfigureAwait(false);
            return [.. findings.SelectMany(each => each)];
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.ClusterAuthorizationFailed)
        {
            return [new(About, "the settings of brokers were not checked: that needs DescribeConfigs on the cluster", IsProblem: false)];
        }

        async Task<IEnumerable<Finding>> CheckAsync(int broker)
        {
            var entries = await admin.Configs.DescribeAsync(ConfigResource.Broker(broker), cancellationToken).ConfigureAwait(false);
            var lone =
                cluster.Brokers.Count == 1
                    ? await LoneNodeDiagnosis.RunAsync(admin, broker, entries, cancellationToken).ConfigureAwait(false)
                    : [];
            return entries.Select(entry => OverrideDiagnosis.Check(broker, entry.Name, entry.Synonyms)).OfType<Finding>().Concat(lone);
        }
    }
}
