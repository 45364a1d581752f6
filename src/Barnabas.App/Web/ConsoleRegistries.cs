using System.Net;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Node;
using Barnabas.Client;
using Barnabas.Client.Schemas;
using Barnabas.WebConsole;

namespace Barnabas.App.Web;

/// <summary>Connects a console to a schema registry, so that each visitor has only its own permissions there. Stateless.</summary>
internal static class ConsoleRegistries
{
    /// <summary>Adds the registry of the console's own node.</summary>
    /// <param name="options">The console.</param>
    /// <param name="node">The node, which has started.</param>
    /// <param name="settings">The registry's settings.</param>
    /// <param name="url">The registry's address.</param>
    public static ConsoleOptions WithNodeRegistry(this ConsoleOptions options, BrokerNode node, WebServiceConfig settings, string url)
    {
        if (options.Mechanisms.Count > 0 && !settings.Listener.UsesSasl)
        {
            return options with
            {
                NoRegistryReason =
                    $"The registry uses the listener {settings.Listener.Name}, where every visitor would act as User:ANONYMOUS. "
                    + $"Set {WebService.Registry.ListenerKey} to a listener with SASL.",
            };
        }

        // The advertised name may lead to a load balancer, or through a proxy.
        var address = settings.EndPoint.Address;
        var host =
            address.Equals(IPAddress.Any) ? IPAddress.Loopback
            : address.Equals(IPAddress.IPv6Any) ? null
            : address;
        Uri[] urls = [new UriBuilder(url) { Host = host?.ToString() ?? "localhost" }.Uri];
        var tls = new ClientSecurity { ConfigureTls = each => NodeConsole.TrustCluster(each, node.FindTls(settings.Listener)!) };
        return options with
        {
            Registry = new(
                url,
                (visitor, timeout) => new(urls, tls, () => RegistryConnection.Authorize(visitor), timeout, warn: null, usesProxy: false),
                new(node.Core.Broker!.Schemas.MemoryBytes, options.Time)
            ),
        };
    }

    /// <summary>Adds the registry that the command line, its file or the environment names. There is no default.</summary>
    /// <exception cref="ArgumentException">The URLs or the credentials are invalid.</exception>
    public static ConsoleOptions WithExternalRegistry(this ConsoleOptions options, string? option, ClientSettings settings)
    {
        var variable = Environment.GetEnvironmentVariable(RegistryConnection.Variable);
        if (option is null && settings.Find(ClientSettings.RegistryUrlKey) is null && string.IsNullOrEmpty(variable))
        {
            return options with { NoRegistryReason = $"Start 'barnabas console' with {RegistryConnection.UrlOption} URL." };
        }

        var (text, origin) = RegistryConnection.Choose(option, settings, variable);
        var (urls, userInfo) = (RegistryTransport.ParseUrls(text, origin), settings.Find(ClientSettings.RegistryUserKey));
        if (options.Mechanisms.Count > 0 && userInfo is not null)
        {
            ErrorOutput.Report($"{ClientSettings.RegistryUserKey} is not used, because each visitor's credentials go to the registry");
            userInfo = null;
        }

        // Wrong settings are reported now, instead of on every page.
        _ = userInfo is null ? null : RegistryConnection.ChooseCredentials(userInfo, new(), urls);
        return options with
        {
            Registry = new(
                text,
                (visitor, timeout) =>
                    new(urls, visitor, RegistryConnection.ChooseCredentials(userInfo, visitor, urls), timeout, warning =>
                        ErrorOutput.Report(warning)
                    ),
                new(MemoryLimit.HeapBytes, options.Time)
            )
            {
                IsExternal = true,
            },
        };
    }
}
