using System.Globalization;
using Barnabas.Client.Administering;
using Barnabas.Messages;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-broker-api-versions</c>, which many containers use as a health check. Stateless.</summary>
internal static class ApiVersionsTool
{
    public static KafkaTool Create() =>
        new("kafka-broker-api-versions", "bootstrap-server= command-config=", new Dictionary<string, string>(), RunAsync);

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        foreach (
            var broker in (await admin.Cluster.DescribeAsync(cancellationToken).ConfigureAwait(false)).Brokers.Where(broker =>
                !broker.IsFenced
            )
        )
        {
            Print(broker, await admin.Cluster.ListApisAsync(broker.Id, cancellationToken).ConfigureAwait(false), output);
        }

        return 0;
    }

    /// <summary>Prints the API versions of one node.</summary>
    public static void Print(BrokerInfo node, IReadOnlyList<ServedApi> apis, TextWriter output)
    {
        output.WriteLine($"{node.Host}:{node.Port} (id: {node.Id} rack: {node.Rack ?? "null"} isFenced: false) -> (");
        output.WriteLine(string.Join(",\n", apis.Select(FormatApi)));
        output.WriteLine(")");
    }

    private static string FormatApi(ServedApi api)
    {
        var range =
            api.MinVersion == api.MaxVersion
                ? api.MinVersion.ToString(CultureInfo.InvariantCulture)
                : $"{api.MinVersion} to {api.MaxVersion}";
        if (!Enum.IsDefined((ApiKey)api.Key))
        {
            return $"\tUNKNOWN({api.Key}): {range}";
        }

        var known = ApiTable.Get((ApiKey)api.Key);
        var usable = Math.Min(api.MaxVersion, known.LatestStable);
        return $"\t{(ApiKey)api.Key}({api.Key}): "
            + $"{range} [{(usable >= Math.Max(api.MinVersion, known.Lowest) ? $"usable: {usable}" : "unusable")}]";
    }
}
