using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config;

/// <summary>The limits on connections, requests and responses. Immutable and thread-safe.</summary>
public sealed class NetworkConfig
{
    private const string OverridesKey = "max.connections.per.ip.overrides";

    /// <summary>Reads the effective limits. Invalid per-host overrides are skipped, because a dynamic change must not throw.</summary>
    internal NetworkConfig(BrokerConfig config)
    {
        var overrides = new Dictionary<IPAddress, int>();
        OverridesError = ReadOverrides(config.Text(OverridesKey) ?? "", overrides);
        Limits = new NetworkLimits
        {
            MaxRequestBytes = config.Int("socket.request.max.bytes"),
            MaxQueuedRequestBytes = config.Long("queued.max.request.bytes"),
            MaxQueuedRequests = config.Int("queued.max.requests"),
            MaxIdleMs = config.Long("connections.max.idle.ms"),
            MaxConnections = config.Int("max.connections"),
            MaxConnectionRate = config.Int("max.connection.creation.rate"),
            MaxConnectionBurstUs = QuotaWindow.FromConfig(config).BurstUs,
            GetListenerLimits = name => GetListenerLimits(config, name),
            InterBrokerListener = new ReplicationConfig(config).Listener,
            MaxConnectionsPerIp = config.Int("max.connections.per.ip"),
            MaxConnectionsPerIpOverrides = overrides,
            Backlog = config.Int("socket.listen.backlog.size"),
        };
        MaxFetchBytes = config.Int("fetch.max.bytes");
        FetchSessionSlots = config.Int("max.incremental.fetch.session.cache.slots");
        MaxDescribePartitions = config.Int("max.request.partition.size.limit");
    }

    /// <summary>The limits that the network layer enforces.</summary>
    public NetworkLimits Limits { get; }

    /// <summary>The maximum size of a fetch response.</summary>
    public int MaxFetchBytes { get; }

    /// <summary>The maximum number of incremental fetch sessions.</summary>
    public int FetchSessionSlots { get; }

    /// <summary>The maximum number of partitions in a DescribeTopicPartitions response.</summary>
    public int MaxDescribePartitions { get; }

    /// <summary>The error message for invalid per-host overrides, or null.</summary>
    internal string? OverridesError { get; }

    private static ListenerLimits GetListenerLimits(BrokerConfig config, string name)
    {
        return new ListenerLimits
        {
            MaxConnections = GetLimit("max.connections"),
            MaxConnectionRate = GetLimit("max.connection.creation.rate"),
        };

        int GetLimit(string key) =>
            config.Find($"{ConfigLoader.ListenerPrefix}{name.ToLowerInvariant()}.{key}") is { } value
                ? int.Parse(value.AsSpan().Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture)
                : int.MaxValue;
    }

    private static string? ReadOverrides(string text, Dictionary<IPAddress, int> overrides)
    {
        string? problem = null;
        foreach (var item in ConfigRules.Items(text))
        {
            var colon = item.LastIndexOf(':');
            if (colon < 1 || !int.TryParse(item.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var limit))
            {
                problem ??= $"{OverridesKey}: '{item}' is not host:limit";
                continue;
            }

            var addresses = ResolveAddresses(item[..colon]);
            problem ??= addresses.Length == 0 ? $"{OverridesKey}: the host of '{item}' cannot be resolved; use an IP address" : null;
            foreach (var address in addresses)
            {
                overrides[address] = limit;
            }
        }

        return problem;
    }

    private static IPAddress[] ResolveAddresses(string host)
    {
        if (IPAddress.TryParse(host, out var literal))
        {
            return [literal];
        }

        try
        {
            return HostResolver.System.Resolve(host);
        }
        catch (SocketException)
        {
            return [];
        }
    }
}
