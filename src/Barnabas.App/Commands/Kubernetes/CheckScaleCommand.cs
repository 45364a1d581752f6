using System.CommandLine;
using System.Globalization;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Operations.Reassigning;

namespace Barnabas.App.Commands.Kubernetes;

/// <summary><c>barnabas kubernetes check-scale</c>: stops an upgrade that would remove replicas or voters. Stateless.</summary>
internal static class CheckScaleCommand
{
    public static Command CreateCommand()
    {
        var release = new Argument<string>("release") { Description = "The name of the Helm release" };
        var replicas = CreateOption("--replicas", "replicas");
        var controllers = CreateOption("--controllers", "controllers");
        var brokers = CreateOption("--broker-replicas", "brokers.replicas");
        var command = new Command("check-scale", "Fail if new values would remove a voter, or a broker that is not drained")
        {
            release,
            replicas,
            controllers,
            brokers,
        };
        ConnectionOptions.Shared.AddTo(command, ClientKinds.AdminOnly);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                var next = new Layout(parsed.GetValue(replicas) ?? 0, parsed.GetValue(controllers) ?? 0, parsed.GetValue(brokers) ?? 0);
                using var api = new KubernetesApi(cancellationToken);
                if (await ReadLayoutAsync(api, parsed.GetRequiredValue(release)).ConfigureAwait(false) is not { } current)
                {
                    await CheckClaimsAsync(api, parsed.GetRequiredValue(release), next).ConfigureAwait(false);
                    return 0;
                }

                if (current.IsDedicated != next.IsDedicated)
                {
                    PlanOutput.Reject("brokers.replicas cannot change from or to 0: that would replace all brokers by empty ones");
                }

                // Any other upgrade must work without the cluster, because it may be the repair.
                List<int> leaving = [.. current.BrokerIds.Except(next.BrokerIds)];
                if (leaving.Count > 0 || next.Controllers < current.Controllers)
                {
                    var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
                    await using (admin.ConfigureAwait(false))
                    {
                        await CheckClusterAsync(admin, leaving, next.Controllers, cancellationToken).ConfigureAwait(false);
                    }
                }

                Console.WriteLine("The new values remove no replica and no voter.");
                return 0;
            }
        );
        return command;
    }

    private static Option<int?> CreateOption(string name, string value) =>
        new Option<int?>(name) { Description = $"The new value of {value}", Required = true }.AtLeast(0, Layout.FirstBrokerOnlyId);

    private static string GetSelector(string release) => $"app.kubernetes.io/name=barnabas,app.kubernetes.io/instance={release}";

    private static async Task<Layout?> ReadLayoutAsync(KubernetesApi api, string release)
    {
        var nodes = await api.FindStatefulSetAsync(release).ConfigureAwait(false);
        var brokers = await api.FindStatefulSetAsync($"{release}-broker").ConfigureAwait(false);

        // A StatefulSet is deleted without its pods to change the size of its volumes.
        if (
            nodes is null
            || (
                brokers is null
                && await api.ListClaimsAsync($"{GetSelector(release)},app.kubernetes.io/component=broker").ConfigureAwait(false) is [_, ..]
            )
        )
        {
            return null;
        }

        return int.TryParse(
            (string?)nodes["metadata"]?["annotations"]?["barnabas/controllers"],
            CultureInfo.InvariantCulture,
            out var controllers
        )
            ? new((int)nodes["spec"]!["replicas"]!, controllers, (int?)brokers?["spec"]?["replicas"] ?? 0)
            : throw new InvalidDataException($"the chart did not create the StatefulSet {release}");
    }

    // Without a StatefulSet, only the volumes show which nodes an earlier installation had.
    private static async Task CheckClaimsAsync(KubernetesApi api, string release, Layout next)
    {
        var claims = await api.ListClaimsAsync(GetSelector(release)).ConfigureAwait(false);
        var brokers = next.BrokerIds.Select(id => next.IsDedicated ? $"data-{release}-broker-{id}" : $"data-{release}-{id}").ToList();
        var unused = claims.Except(brokers).Except(Enumerable.Range(0, next.Controllers).Select(id => $"data-{release}-{id}")).ToList();
        PlanOutput.Reject(
            unused.Count > 0
                ? $"no pod would use {string.Join(", ", unused)}; restore the previous values, or delete the claims of removed brokers"
                : null,
            claims.Count > 0 && !claims.Intersect(brokers).Any() ? "all brokers would have new volumes; restore the previous values" : null
        );
        Console.WriteLine("The release lacks a StatefulSet, so its voters are unknown. The new values use all of its volumes.");
    }

    private static async Task CheckClusterAsync(Admin admin, List<int> leaving, int controllers, CancellationToken cancellationToken)
    {
        var cluster = await ClusterSnapshot.ReadAsync(admin, cancellationToken).ConfigureAwait(false);
        var quorum = await admin.Quorum.DescribeAsync(cancellationToken).ConfigureAwait(false);

        // A broker without a cordon could receive replicas until it stops.
        var undrained = leaving.FindAll(id =>
            cluster.GetOpenDirs(id).Count > 0 || cluster.Partitions.Values.Any(partition => partition.Replicas.Contains(id))
        );
        PlanOutput.Reject([
            undrained.Count == 0
                ? null
                : $"these brokers are not drained: {string.Join(", ", undrained)}; "
                    + $"first run 'barnabas cluster decommission {string.Join(' ', leaving)} --drain --execute'",
            .. from voter in quorum.Voters
            where voter.Id >= controllers
            select $"node {voter.Id} is a voter; first upgrade with controller.quorum.auto.join.enable=false in config, "
                + $"and then run 'barnabas cluster quorum remove {voter.Id} --execute'",
        ]);
    }

    /// <summary>The values of the chart that determine the nodes and their roles.</summary>
    private sealed record Layout(int Replicas, int Controllers, int BrokerReplicas)
    {
        public const int FirstBrokerOnlyId = 100;

        public bool IsDedicated => BrokerReplicas > 0;

        public IEnumerable<int> BrokerIds =>
            IsDedicated ? Enumerable.Range(FirstBrokerOnlyId, BrokerReplicas) : Enumerable.Range(0, Replicas);
    }
}
