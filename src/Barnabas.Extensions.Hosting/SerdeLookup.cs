using Barnabas.Client.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>Finds the serde or deserializer for the keys or the values of one client. Immutable.</summary>
internal sealed class SerdeLookup<T>
{
    private const string Advice =
        "Register one on the client's builder, or give the client its own with WithValueSerde or a similar method";

    private readonly ClusterSerdes _cluster;
    private readonly SerdeSource? _own;

    /// <summary>Creates the lookup while the client is registered.</summary>
    /// <param name="cluster">The serdes of the client's builder.</param>
    /// <param name="own">The serde that was given to this client, or null.</param>
    /// <param name="isWritten">Whether the client is a producer.</param>
    public SerdeLookup(ClusterSerdes cluster, SerdeSource? own, bool isWritten)
    {
        (_cluster, _own) = (cluster, own);
        if (own is null)
        {
            cluster.AddUse(typeof(T), isWritten);
        }
    }

    /// <summary>Returns the serializer, or null for the built-in one.</summary>
    /// <exception cref="InvalidOperationException">The client's serde has another type, or the registrations are ambiguous.</exception>
    public ISerializer<T>? FindSerializer(IServiceProvider services, ILogger logger) =>
        Cast<ISerializer<T>>(_own?.Invoke(services) ?? Find(services, logger, isWritten: true), "write");

    /// <summary>Returns the deserializer, or null for the built-in one.</summary>
    /// <inheritdoc cref="FindSerializer" path="/exception"/>
    public IDeserializer<T>? FindDeserializer(IServiceProvider services, ILogger logger) =>
        Cast<IDeserializer<T>>(_own?.Invoke(services) ?? Find(services, logger, isWritten: false), "read");

    private static TRole? Cast<TRole>(object? serde, string verb)
        where TRole : class =>
        serde is null or TRole
            ? (TRole?)serde
            : throw new InvalidOperationException(
                $"A client must {verb} {typeof(T)}, but was given {serde.GetType()}, which cannot. Pass a serde for the client's type."
            );

    /// <summary>Returns the registration that takes precedence: the last deserializer, or else the last serde.</summary>
    private static SerdeRegistration GetLast(IEnumerable<SerdeRegistration> registrations) =>
        registrations.OrderBy(each => each.Kind == SerdeKind.SchemaDeserializer).Last();

    private object? Find(IServiceProvider services, ILogger logger, bool isWritten)
    {
        var all = _cluster.Catalog.Serdes.FindAll(each =>
            each.Type == typeof(T) && !(isWritten && each.Kind == SerdeKind.SchemaDeserializer)
        );
        var serdes = all.FindAll(each => each.Kind != SerdeKind.SchemaDeserializer);

        // The application or its test may have replaced or removed the builders' serdes in the container.
        var injected = serdes.Count == 0 && all.Count > 0 ? null : services.GetService<ISerde<T>>();
        var isReplaced = !serdes.Exists(each => ReferenceEquals(each.Resolve(services), injected));
        var selected = all.Count == 0 || (isReplaced && serdes.Count == all.Count) ? null : Select(all, services, logger);
        if (selected is not null && (selected.Kind == SerdeKind.SchemaDeserializer || !isReplaced))
        {
            return selected.Resolve(services);
        }

        if (injected is not null && serdes.DistinctBy(each => each.Owner).Count() > 1)
        {
            Log.Ambiguous(
                logger,
                $"The application's ISerde<{typeof(T)}> replaces the serdes of several builders. Register it with AddSerde"
            );
        }

        return injected;
    }

    private SerdeRegistration Select(List<SerdeRegistration> all, IServiceProvider services, ILogger logger)
    {
        var candidates = all.Exists(each => each.Owner == _cluster)
            ? all.FindAll(each => each.Owner == _cluster || IsOverride(each))
            : FindForeign(all, services, logger);
        var last = GetLast(candidates);
        var isDeserializer = last.Kind == SerdeKind.SchemaDeserializer;
        var count = candidates
            .Where(each => each.Kind == SerdeKind.SchemaDeserializer == isDeserializer)
            .DistinctBy(each => each.Kind == SerdeKind.Plain ? each.Resolve(services) : each)
            .Count();
        if (count > 1)
        {
            Log.Ambiguous(logger, $"{count} serdes or deserializers for {typeof(T)} apply to a client, which uses the last one. {Advice}");
        }

        return last;
    }

    /// <summary>
    /// A builder without a client of the type can only have registered its serde for other builders, as a test does. Schema IDs are valid
    /// in only one cluster, though.
    /// </summary>
    private bool IsOverride(SerdeRegistration other) =>
        !other.Owner.Uses(typeof(T)) && (other.Kind == SerdeKind.Plain || IsSameCluster(other));

    private bool IsSameCluster(SerdeRegistration other) =>
        ClusterConfiguration.AreSameServers(other.Owner.Configuration.BootstrapServers, _cluster.Configuration.BootstrapServers);

    /// <summary>Returns the registrations of other builders that a client may use if its own builder has none.</summary>
    private List<SerdeRegistration> FindForeign(List<SerdeRegistration> all, IServiceProvider services, ILogger logger)
    {
        if (GetLast(all).Kind == SerdeKind.Plain)
        {
            return all;
        }

        var url = _cluster.Registry.FindUrl(services);
        var related = all.FindAll(each => each.Kind != SerdeKind.Plain && (url is null ? IsSameCluster(each) : GetUrl(each) == url));
        if (related.Count > 0)
        {
            return related;
        }

        if (all.Where(each => each.Kind != SerdeKind.Plain && each.Owner.Uses(typeof(T))).DistinctBy(GetUrl).Count() > 1)
        {
            throw new InvalidOperationException(
                $"A client's builder has no serde for {typeof(T)}, and those of other builders use different schema registries. {Advice}."
            );
        }

        if (url is not null)
        {
            Log.Ambiguous(logger, $"A client uses another builder's serde for {typeof(T)}, whose schema registry is not its own. {Advice}");
        }

        return all;

        string? GetUrl(SerdeRegistration registration) => registration.Owner.Registry.FindUrl(services);
    }
}
