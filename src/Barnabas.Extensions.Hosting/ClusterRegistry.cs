using Barnabas.Client.SchemaRegistry;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Registers and resolves the schema registry client of one builder. Written by the thread that configures the services, and only read
/// afterwards.
/// </summary>
internal sealed class ClusterRegistry(IServiceCollection collection, HostedClientSettings settings)
{
    private int _count;

    /// <summary>Registers the client for injection with a service key, or without one if that is null.</summary>
    public void Add(Action<SchemaRegistryOptions>? configure, object? serviceKey)
    {
        _count++;
        collection.AddKeyedSingleton(this, (services, _) => CreateOptions(services, configure));
        collection.AddKeyedSingleton(this, (services, _) =>
            new SchemaRegistryClient(services.GetRequiredKeyedService<SchemaRegistryOptions>(this))
        );
        collection.AddSingleton(new Injection(this, serviceKey));
        collection.TryAddKeyedSingleton(serviceKey, (services, _) => Inject(services, serviceKey));
    }

    /// <exception cref="InvalidOperationException">The builder has no registry.</exception>
    public SchemaRegistryClient Get(IServiceProvider services) =>
        services.GetKeyedService<SchemaRegistryClient>(this)
        ?? throw new InvalidOperationException(
            $"A schema serializer needs a registry. Call {nameof(BarnabasBuilder.AddSchemaRegistry)} on the same builder."
        );

    /// <summary>Returns the URL for comparisons, or null without a registry.</summary>
    public string? FindUrl(IServiceProvider services) =>
        _count == 0 ? null : services.GetRequiredKeyedService<SchemaRegistryOptions>(this).Url.TrimEnd('/');

    private SchemaRegistryOptions CreateOptions(IServiceProvider services, Action<SchemaRegistryOptions>? configure)
    {
        var logger = services.GetService<ILogger<SchemaRegistryClient>>();
        Action<string>? warn = logger is null ? null : warning => Log.Notice(logger, warning);
        var options = settings.CreateSchemaRegistryOptions(warn);
        if (logger is not null)
        {
            options.OnWarning = warn;
            if (_count > 1)
            {
                Log.Ambiguous(
                    logger,
                    $"One builder has {_count} schema registries, and all its serdes use the last one. Call AddBarnabas for each registry"
                );
            }
        }

        configure?.Invoke(options);
        return options;
    }

    private SchemaRegistryClient Inject(IServiceProvider services, object? serviceKey)
    {
        var count = services
            .GetServices<Injection>()
            .Where(each => Equals(each.ServiceKey, serviceKey))
            .DistinctBy(each => each.Registry)
            .Count();
        if (count > 1 && services.GetService<ILogger<SchemaRegistryClient>>() is { } logger)
        {
            Log.Ambiguous(
                logger,
                $"{count} builders register a {nameof(SchemaRegistryClient)}, and only the first one is injected. Call "
                    + $"{nameof(BarnabasBuilder.AddKeyedSchemaRegistry)} with different keys, and inject with [FromKeyedServices]"
            );
        }

        return Get(services);
    }

    private sealed record Injection(ClusterRegistry Registry, object? ServiceKey);
}
