using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// What all builders of one service collection have registered, because the container shows only the last registration of a type. Written
/// by the thread that configures the services, and only read afterwards.
/// </summary>
internal sealed class ClientCatalog
{
    private readonly List<(Type Type, object? Key)> _services = [];

    /// <summary>The serdes and deserializers of all builders, in the order of registration.</summary>
    public List<SerdeRegistration> Serdes { get; } = [];

    /// <summary>Returns the catalog of a service collection, and adds one if it has none.</summary>
    public static ClientCatalog GetOrAdd(IServiceCollection services)
    {
        if (services.FirstOrDefault(service => service.ServiceType == typeof(ClientCatalog))?.ImplementationInstance is ClientCatalog known)
        {
            return known;
        }

        var catalog = new ClientCatalog();
        services.AddSingleton(catalog);
        return catalog;
    }

    /// <summary>Records that a client is registered as a service.</summary>
    public void AddService(Type type, object? serviceKey) => _services.Add((type, serviceKey));

    /// <summary>Warns if several clients have this type and key. That is not an error, because tests replace clients in this way.</summary>
    public void WarnIfReplaced(Type type, object? serviceKey, ILogger logger)
    {
        if (_services.Count(service => service.Type == type && Equals(service.Key, serviceKey)) is > 1 and var count)
        {
            var name = $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(argument => argument.Name))}>";
            Log.Ambiguous(
                logger,
                $"{name} is registered {count} times with {(serviceKey is null ? "no service key" : $"the service key {serviceKey}")}, and "
                    + "only the last registration is injected. Pass a different serviceKey to each, and inject with [FromKeyedServices]"
            );
        }
    }
}
