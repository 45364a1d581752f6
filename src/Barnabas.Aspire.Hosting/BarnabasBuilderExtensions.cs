using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Barnabas.Aspire.Hosting;

/// <summary>Adds Barnabas to an Aspire app host.</summary>
public static class BarnabasBuilderExtensions
{
    private const string ContainerData = "/var/lib/kafka/data";

    /// <summary>Adds a broker without authentication. It runs <c>barnabas</c> from the PATH, and is published as the image.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="port">The port for Kafka clients, or null to let Aspire choose it.</param>
    public static IResourceBuilder<IBarnabasResource> AddBarnabas(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        int? port = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (port is < 1 or > ushort.MaxValue)
        {
            throw new ArgumentOutOfRangeException(nameof(port), port, "The port must be between 1 and 65535. Omit it to use a free port.");
        }

        var isContainer = builder.ExecutionContext.IsPublishMode;
        IResourceBuilder<IBarnabasResource> broker = isContainer ? AddContainer(builder, name) : AddExecutable(builder, name);
        var resource = broker.Resource;
        var clients = Listen(resource.PrimaryEndpoint, "tcp", 9092, port);
        return broker
            .WithConfig(
                "listeners",
                ReferenceExpression.Create($"PLAINTEXT://{clients},CONTROLLER://127.0.0.1:{(isContainer ? "9093" : "0")}")
            )
            .WithConfig("advertised.listeners", ReferenceExpression.Create($"PLAINTEXT://{resource.ConnectionStringExpression}"))
            .WithConfig("barnabas.console.listen", Listen(resource.ConsoleEndpoint, "http", 9070))
            .WithConfig("barnabas.registry.listen", Listen(resource.RegistryEndpoint, "http", 8081))
            .WithConfig("barnabas.http.listen", Listen(resource.MonitoringEndpoint, "http", 9080))
            .WithHttpHealthCheck("/health/ready", endpointName: resource.MonitoringEndpoint.EndpointName)
            .WithHttpHealthCheck("/", endpointName: resource.RegistryEndpoint.EndpointName);

        // Adds an endpoint, and returns the address to bind. A local proxy would only add a hop to every request.
        ReferenceExpression Listen(EndpointReference endpoint, string scheme, int containerPort, int? publicPort = null)
        {
            broker.WithEndpoint(publicPort, isContainer ? containerPort : null, scheme, endpoint.EndpointName, isProxied: isContainer);
            return ReferenceExpression.Create(
                $"{(isContainer ? "0.0.0.0" : "127.0.0.1")}:{endpoint.Property(EndpointProperty.TargetPort)}"
            );
        }
    }

    /// <summary>Sets a broker configuration key, such as <c>num.partitions</c>.</summary>
    public static IResourceBuilder<IBarnabasResource> WithConfig(this IResourceBuilder<IBarnabasResource> builder, string key, string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return builder.WithEnvironment(GetVariable(key), value);
    }

    /// <summary>Sets a broker configuration key from parameters or endpoints.</summary>
    public static IResourceBuilder<IBarnabasResource> WithConfig(
        this IResourceBuilder<IBarnabasResource> builder,
        string key,
        ReferenceExpression value
    ) => builder.WithEnvironment(GetVariable(key), value);

    /// <summary>Keeps the data between runs. A relative path starts at the app host's project. Publishing ignores it.</summary>
    public static IResourceBuilder<IBarnabasResource> WithDataDirectory(this IResourceBuilder<IBarnabasResource> builder, string path)
    {
        var fullPath = GetFullPath(builder, path);
        if (fullPath.Contains(','))
        {
            throw new ArgumentException(
                $"'{fullPath}' contains a comma, which separates log directories. Choose another path.",
                nameof(path)
            );
        }

        (builder.Resource as BarnabasExecutable)?.DataDirectory = fullPath;
        return builder;
    }

    /// <summary>Runs this <c>barnabas</c> executable. A relative path starts at the app host's project. Publishing ignores it.</summary>
    public static IResourceBuilder<IBarnabasResource> WithExecutable(this IResourceBuilder<IBarnabasResource> builder, string path)
    {
        var fullPath = GetFullPath(builder, path);
        if (builder.Resource is BarnabasExecutable executable)
        {
            builder.ApplicationBuilder.CreateResourceBuilder(executable).WithCommand(fullPath);
        }

        return builder;
    }

    /// <summary>Configures the published container, for example the registry of its image. Running ignores it.</summary>
    public static IResourceBuilder<IBarnabasResource> WithPublishedContainer(
        this IResourceBuilder<IBarnabasResource> builder,
        Action<IResourceBuilder<ContainerResource>> configure
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        if (builder.Resource is ContainerResource container)
        {
            configure(builder.ApplicationBuilder.CreateResourceBuilder(container));
        }

        return builder;
    }

    private static IResourceBuilder<BarnabasExecutable> AddExecutable(IDistributedApplicationBuilder builder, string name)
    {
        var resource = new BarnabasExecutable(name, builder.AppHostDirectory);
        builder.Services.TryAddSingleton<TemporaryData>();
        return builder
            .AddResource(resource)
            .WithArgs("start")
            .WithEnvironment(GetVariable("log.dirs"), () =>
                resource.DataDirectory ?? builder.ExecutionContext.Services.GetRequiredService<TemporaryData>().GetDirectory(name)
            );
    }

    private static IResourceBuilder<BarnabasContainer> AddContainer(IDistributedApplicationBuilder builder, string name) =>
        builder
            .AddResource(new BarnabasContainer(name))
            .WithImage("barnabas", typeof(BarnabasContainer).Assembly.GetName().Version!.ToString(3))
            .WithVolume($"{name}-data", ContainerData)
            .WithEnvironment(GetVariable("log.dirs"), ContainerData);

    private static string GetFullPath(IResourceBuilder<IBarnabasResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        return Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
    }

    // The spelling of Kafka's images, which the executable also reads.
    private static string GetVariable(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return key.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-')
            ? "KAFKA_" + key.Replace("_", "__").Replace("-", "___").Replace('.', '_').ToUpperInvariant()
            : throw new ArgumentException($"'{key}' is not a configuration key. Use a key such as num.partitions.", nameof(key));
    }
}
