using Aspire.Hosting.ApplicationModel;

namespace Barnabas.Aspire.Hosting;

/// <summary>
/// A single-node cluster: an executable when the app host runs, and a container when it publishes. Its connection string is the bootstrap
/// server.
/// </summary>
public interface IBarnabasResource
    : IResourceWithConnectionString,
        IResourceWithEndpoints,
        IResourceWithEnvironment,
        IResourceWithWaitSupport
{
    /// <summary>The listener for Kafka clients.</summary>
    EndpointReference PrimaryEndpoint => new(this, "tcp");

    /// <summary>The web console.</summary>
    EndpointReference ConsoleEndpoint => new(this, "console");

    /// <summary>The schema registry.</summary>
    EndpointReference RegistryEndpoint => new(this, "registry");

    /// <summary>The health checks and the Prometheus metrics.</summary>
    EndpointReference MonitoringEndpoint => new(this, "monitoring");

    /// <inheritdoc/>
    ReferenceExpression IResourceWithConnectionString.ConnectionStringExpression =>
        ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.HostAndPort)}");
}

/// <summary>The broker of a running app host. Owned by the thread that builds the application.</summary>
internal sealed class BarnabasExecutable(string name, string directory) : ExecutableResource(name, "barnabas", directory), IBarnabasResource
{
    /// <summary>The full path of the data directory, or null for a temporary one.</summary>
    public string? DataDirectory { get; set; }
}

/// <summary>The broker of a published application.</summary>
internal sealed class BarnabasContainer(string name) : ContainerResource(name), IBarnabasResource;
