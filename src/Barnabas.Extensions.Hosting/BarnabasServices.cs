using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Barnabas.Extensions.Hosting;

/// <summary>Extension methods that add Barnabas clients to a service collection. Stateless.</summary>
public static class BarnabasServices
{
    /// <summary>Starts registering the clients of one cluster, with default settings.</summary>
    /// <param name="services">The service collection.</param>
    /// <param name="bootstrapServers">A comma-separated list of <c>host:port</c> addresses.</param>
    public static BarnabasBuilder AddBarnabas(this IServiceCollection services, string bootstrapServers) =>
        Add(services, [new("bootstrap.servers", bootstrapServers)]);

    /// <summary>Starts registering the clients of one cluster, with settings from configuration.</summary>
    /// <remarks>A setting is a Kafka key, such as <c>bootstrap.servers</c>, or a property name, such as <c>BootstrapServers</c> or
    /// <c>Security:UseTls</c>. The <c>Producer</c> and <c>Consumer</c> sections apply to one type of client. In environment variables, a
    /// dot can be written as a section separator: <c>Kafka__bootstrap__servers</c>.</remarks>
    /// <param name="services">The service collection.</param>
    /// <param name="settings">A section such as <c>builder.Configuration.GetSection("Kafka")</c>, which is read when a client is
    /// created.</param>
    public static BarnabasBuilder AddBarnabas(this IServiceCollection services, IConfiguration settings) =>
        Add(services, settings.AsEnumerable(makePathsRelative: true));

    private static BarnabasBuilder Add(IServiceCollection services, IEnumerable<KeyValuePair<string, string?>> settings)
    {
        services.TryAddSingleton(provider => new BarnabasHealthCheck(provider));
        return new BarnabasBuilder(services, new ClusterConfiguration(settings));
    }
}
