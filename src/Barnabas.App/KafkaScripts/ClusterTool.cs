using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-cluster</c>: shows the cluster ID and the nodes, and unregisters nodes. Stateless.</summary>
internal static class ClusterTool
{
    private const string Actions = "cluster-id unregister unregister-controller list-endpoints api-versions";

    public static KafkaTool Create() =>
        new(
            "kafka-cluster",
            "bootstrap-server= bootstrap-controller= command-config= id= include-fenced-brokers",
            new Dictionary<string, string>(),
            RunAsync
        )
        {
            Subcommands = Actions,
            ShortNames = new Dictionary<string, string>
            {
                ["-b"] = "--bootstrap-server",
                ["-C"] = "--bootstrap-controller",
                ["-c"] = "--command-config",
                ["--config"] = "--command-config",
                ["-i"] = "--id",
                ["-h"] = "--help",
            },
        };

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var action = arguments.GetAction(Actions.Split(' '));
        var isController = arguments.Has("bootstrap-controller");
        arguments.AllowOnly(
            action,
            action switch
            {
                "unregister" or "unregister-controller" => "bootstrap-controller id",
                "list-endpoints" when !isController => "include-fenced-brokers",
                _ => "bootstrap-controller",
            }
        );
        int GetId() => arguments.GetNumber("id") ?? throw new ArgumentException($"{action} needs --id");
        var admin = await arguments.CreateAdminAsync(token).ConfigureAwait(false);
        await using var _ = admin.ConfigureAwait(false);
        Task<ClusterInfo> DescribeAsync() =>
            isController ? admin.Cluster.DescribeControllersAsync(token) : admin.Cluster.DescribeBrokersAsync(token);
        switch (action)
        {
            case "cluster-id":
                output.WriteLine($"Cluster ID: {(await DescribeAsync().ConfigureAwait(false)).Id}");
                break;
            case "unregister":
                await admin.Cluster.UnregisterBrokerAsync(GetId(), token).ConfigureAwait(false);
                output.WriteLine($"Broker {GetId()} is no longer registered.");
                break;
            case "unregister-controller":
                await admin.Quorum.UnregisterControllerAsync(GetId(), token).ConfigureAwait(false);
                output.WriteLine($"Controller {GetId()} is no longer registered.");
                break;
            case "list-endpoints":
                var nodes = (await DescribeAsync().ConfigureAwait(false)).Brokers;
                PrintEndpoints([.. nodes.Where(node => !node.IsFenced || arguments.Has("include-fenced-brokers"))], isController, output);
                break;
            default:
                foreach (var node in (await DescribeAsync().ConfigureAwait(false)).Brokers.Where(node => !node.IsFenced))
                {
                    var client = arguments.CreateAdmin(node);
                    await using (client.ConfigureAwait(false))
                    {
                        ApiVersionsTool.Print(node, await client.Cluster.ListApisAsync(null, token).ConfigureAwait(false), output);
                    }
                }

                break;
        }

        return 0;
    }

    private static void PrintEndpoints(List<BrokerInfo> nodes, bool isController, TextWriter output)
    {
        var hostWidth = nodes.Max(node => (int?)node.Host.Length) ?? 0;
        var rackWidth = nodes.Max(node => node.Rack?.Length) ?? 10;
        void Print(object id, string host, object port, string rack, string state, string type) =>
            output.WriteLine(
                $"{id, -10} {host.PadRight(hostWidth)} {port, -10} {rack.PadRight(rackWidth)} "
                    + $"{(isController ? "" : $"{state, -10} ")}{type, -15}"
            );
        Print("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE");
        nodes.ForEach(node =>
            Print(
                node.Id,
                node.Host,
                node.Port,
                node.Rack ?? "null",
                node.IsFenced ? "fenced" : "unfenced",
                isController ? "controller" : "broker"
            )
        );
    }
}
