using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Barnabas.Extensions.Hosting;

/// <summary>Brings producers and consumers of <c>Barnabas.Client</c> into a program with a host. Stateless.</summary>
public static class BarnabasServices
{
    /// <summary>Adds producers and consumers of one cluster, with default settings.</summary>
    /// <param name="services">The program's services.</param>
    /// <param name="bootstrapServers"><c>host:port</c> of one or more brokers, separated by commas.</param>
    public static BarnabasBuilder AddBarnabas(this IServiceCollection services, string bootstrapServers) =>
        Add(services, [new("bootstrap.servers", bootstrapServers)]);

    /// <summary>
    /// Adds producers and consumers of one cluster, with settings by the names of Java's client: <c>bootstrap.servers</c> and the like for all, and
    /// sections <c>Producer</c> and <c>Consumer</c> for what only these have. A dot may be a section of its own, for environment variables:
    /// <c>Kafka__bootstrap__servers</c>. The property names of the options work as well: <c>BootstrapServers</c>, <c>Security:UseTls</c>.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="settings">Such as <c>builder.Configuration.GetSection("Kafka")</c>. Read when the first client is made.</param>
    public static BarnabasBuilder AddBarnabas(this IServiceCollection services, IConfiguration settings) =>
        Add(services, settings.AsEnumerable(makePathsRelative: true));

    private static BarnabasBuilder Add(IServiceCollection services, IEnumerable<KeyValuePair<string, string?>> settings)
    {
        services.TryAddSingleton(provider => new BarnabasHealthCheck(provider));
        return new BarnabasBuilder(services, new ClientSettings(settings));
    }
}
