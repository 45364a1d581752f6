using System.Globalization;
using Barnabas.App.ClientConfig;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Schemas;
using Barnabas.Messages;
using Barnabas.Operations.Statistics;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Schemas;

/// <summary>Finds the registry of a command, and verifies that it belongs to the command's cluster. Used by one caller.</summary>
internal sealed class RegistryLocator(ClientSettings settings, Action<string> warn)
{
    private const int MaxDisconnects = 3;

    // The wait for a cluster or a broker without which the command also works.
    private static readonly TimeSpan AdvisoryTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Whether the command reads or writes records. Other commands also work without a cluster.</summary>
    public bool UsesRecords { get; init; }

    private bool HasCluster => UsesRecords || settings.Origin != ClientSettings.DefaultOrigin;

    private bool RequiresCluster => UsesRecords || settings.Origin == ConnectionOptions.BrokerOptions[0];

    /// <summary>Connects to the chosen URLs, but prefers the cluster's registry to a default.</summary>
    public async Task<(RegistryTransport Transport, string Urls, string Origin)> OpenAsync(
        string urls,
        string origin,
        CancellationToken cancellationToken
    )
    {
        var check = HasCluster ? RegistryIdentity.WarnIfForeign(FindClusterIdAsync, warn) : null;
        if (origin == ClientSettings.DefaultOrigin)
        {
            try
            {
                var admin = await ConnectAsync(cancellationToken).ConfigureAwait(false);
                await using var scope = admin.ConfigureAwait(false);
                (var found, check) = await LocateAsync(admin, urls, cancellationToken).ConfigureAwait(false);
                (urls, origin) = (found, found == urls ? origin : WebService.Registry.ListenKey);
            }
            catch (Exception e) when (e is BarnabasException or IOException && !RequiresCluster)
            {
                // The file may have only the registry's credentials. The check warns if the file or the environment names a cluster.
                check = HasCluster ? RegistryIdentity.WarnIfForeign(_ => Task.FromException<string?>(e), warn) : null;
            }
        }

        var transport = RegistryConnection.CreateTransport(urls, origin, settings);
        transport.Check = check;
        return (transport, urls, origin);
    }

    /// <summary>Returns the ports of the cluster's registries, and whether the cluster is known to have a registry.</summary>
    private static async Task<(List<int> Ports, bool HasRegistry)> DescribeAsync(
        Admin admin,
        int defaultPort,
        CancellationToken cancellationToken
    )
    {
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Registry };
        var (responses, coverage) = await admin
            .Statistics.SendToAllAsync(request, AdvisoryTimeout, cancellationToken)
            .ConfigureAwait(false);
        List<int> ports = [.. responses.Values.Select(response => response.RegistryPort).Where(port => port > 0)];
        if (responses.Count > 0)
        {
            return (ports, ports is not [] || responses.Values.Any(response => response.HasSchemas));
        }

        // Kafka and earlier releases show only what the principal may describe.
        try
        {
            foreach (var broker in coverage.Missing)
            {
                var config = await admin
                    .Configs.DescribeAsync(ConfigResource.Broker(broker.NodeId), cancellationToken)
                    .ConfigureAwait(false);
                var address = config.FirstOrDefault(entry => entry.Name == WebService.Registry.ListenKey)?.Value;
                ports.AddRange(
                    ushort.TryParse(address?.Split(':')[^1], CultureInfo.InvariantCulture, out var port) && port > 0 ? [port] : []
                );
            }
        }
        catch (BarnabasException)
        {
            // The topic can still show that the cluster has a registry.
        }

        // A broker whose default port is busy starts without a registry.
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        return (ports, ports.Exists(port => port != defaultPort) || topics.Any(topic => topic.Name == StateTopics.Schemas));
    }

    private async Task<(string Url, RegistryCheck Check)> LocateAsync(Admin admin, string defaultUrl, CancellationToken cancellationToken)
    {
        var clusterId = await RegistryIdentity.FindClusterIdAsync(admin, cancellationToken).ConfigureAwait(false);
        var (responds, defaultOwner) = await ProbeAsync(defaultUrl, cancellationToken).ConfigureAwait(false);
        var defaultPort = new Uri(defaultUrl).Port;
        var (ports, hasRegistry) =
            defaultOwner == clusterId ? ([], true) : await DescribeAsync(admin, defaultPort, cancellationToken).ConfigureAwait(false);

        // A registry of an earlier release names no cluster, so the configured port is the best evidence for it.
        var unverified = responds && defaultOwner is null && ports.Contains(defaultPort) ? defaultUrl : null;
        foreach (var url in ports.Select(port => $"http://127.0.0.1:{port}").Except([defaultUrl]))
        {
            var probe = await ProbeAsync(url, cancellationToken).ConfigureAwait(false);
            if (probe.Owner == clusterId)
            {
                return (url, Verify);
            }

            unverified ??= probe is (true, null) ? url : null;
        }

        return (unverified ?? defaultUrl, Verify);

        Task Verify(Uri url, string? owner, CancellationToken _)
        {
            const string Advice = $"name the cluster's registry with {RegistryConnection.UrlOption} URL";
            if (owner is null || clusterId is null)
            {
                warn($"cannot verify that the registry at {url} belongs to the cluster at {settings.Brokers}; {Advice}");
            }
            else if (owner != clusterId)
            {
                // A cluster without a registry of its own can only use that of another cluster.
                var problem = $"{RegistryIdentity.DescribeMismatch(url, owner, clusterId)}; {Advice}";
                warn(hasRegistry && HasCluster ? throw new IOException(problem) : problem);
            }

            return Task.CompletedTask;
        }
    }

    private async Task<(bool Responds, string? Owner)> ProbeAsync(string url, CancellationToken cancellationToken)
    {
        using var transport = RegistryConnection.CreateTransport(url, ClientSettings.DefaultOrigin, settings);
        try
        {
            var response = await transport
                .SendAsync(HttpMethod.Get, RegistryIdentity.Path, null, RegistryJson.Default.JsonElement, cancellationToken)
                .ConfigureAwait(false);
            return (true, RegistryIdentity.ReadOwner(response.GetRawText()));
        }
        catch (IOException e)
        {
            return (e is RegistryRequestException, null);
        }
    }

    private async Task<string?> FindClusterIdAsync(CancellationToken cancellationToken)
    {
        var admin = await ConnectAsync(cancellationToken).ConfigureAwait(false);
        await using var scope = admin.ConfigureAwait(false);
        return await RegistryIdentity.FindClusterIdAsync(admin, cancellationToken).ConfigureAwait(false);
    }

    private async Task<Admin> ConnectAsync(CancellationToken cancellationToken)
    {
        var options = settings.Configure(new AdminOptions { MaxHandshakeDisconnects = MaxDisconnects });
        options.OnWarning = null;
        options.CallTimeoutMs = RequiresCluster ? options.CallTimeoutMs : (int)AdvisoryTimeout.TotalMilliseconds;
        await Reachability.CheckAsync(settings.Brokers, ConnectionOptions.BrokerOptions[0], cancellationToken).ConfigureAwait(false);
        return new(options);
    }
}
