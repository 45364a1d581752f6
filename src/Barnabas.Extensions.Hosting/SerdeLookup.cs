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
    /// <exception cref="InvalidOperationException">The client's serde has another type.</exception>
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

    private object? Find(IServiceProvider services, ILogger logger, bool isWritten)
    {
        var all = _cluster.Catalog.Serdes.FindAll(each =>
            each.Type == typeof(T) && !(isWritten && each.Kind == SerdeKind.SchemaDeserializer)
        );

        // A builder without a serde for a built-in type expects the plain encoding, not the schema of another cluster.
        SerdeRegistration[] candidates =
        [
            .. all.Where(each => IsSameCluster(each) || each.Kind == SerdeKind.Plain || Serdes.Find(typeof(T)) is null)
                .GroupBy(each => Rank(each, services))
                .MaxBy(rank => rank.Key)
                ?? Enumerable.Empty<SerdeRegistration>(),
        ];
        if (candidates is not [{ Kind: SerdeKind.SchemaDeserializer }, ..])
        {
            // The application or its test may have replaced or removed the builders' serdes in the container.
            var injected = services.GetService<ISerde<T>>();
            if (!all.Exists(each => each.Kind != SerdeKind.SchemaDeserializer && ReferenceEquals(each.Resolve(services), injected)))
            {
                return injected;
            }
        }

        if (candidates is not [.., var selected])
        {
            return null;
        }

        if (candidates.DistinctBy(each => each.Kind == SerdeKind.Plain ? each.Resolve(services) : each).Count() is > 1 and var count)
        {
            Log.Ambiguous(logger, $"{count} serdes or deserializers for {typeof(T)} apply to a client, which uses the last one. {Advice}");
        }

        if (selected.Kind != SerdeKind.Plain && selected.Owner != _cluster)
        {
            WarnOfOtherRegistry(selected, services, logger);
        }

        // A test may add a builder only to replace the application's serde, and must learn that this has no effect.
        if (selected.Owner == _cluster && !all[^1].Owner.Uses(typeof(T)))
        {
            Log.Ambiguous(
                logger,
                $"A client uses its builder's serde for {typeof(T)}, not that of a later builder without such clients. To replace a "
                    + "serde, register an ISerde in the container"
            );
        }

        return selected.Resolve(services);
    }

    /// <summary>
    /// Orders the registrations by how well they fit, with the most important criterion first. A deserializer follows each record's schema,
    /// so it serves all builders of its cluster and registry.
    /// </summary>
    private (bool, bool, bool, bool) Rank(SerdeRegistration each, IServiceProvider services) =>
        (!HasOtherRegistry(each, services), IsSameCluster(each), each.Kind == SerdeKind.SchemaDeserializer, each.Owner == _cluster);

    /// <summary>Checks another builder's schema serde, whose schema IDs have a meaning only in its own registry.</summary>
    private void WarnOfOtherRegistry(SerdeRegistration borrowed, IServiceProvider services, ILogger logger)
    {
        var (own, other) = (_cluster.Registry.FindUrl(services), borrowed.Owner.Registry.FindUrl(services));

        // Mirrored records have the IDs of their source, and one registry can have several URLs, so this is not always wrong.
        if (own is null ? !IsSameCluster(borrowed) : own != other)
        {
            Log.Ambiguous(
                logger,
                $"A client uses the serde for {typeof(T)} of another cluster or schema registry, whose schema IDs may differ. {Advice}"
            );
        }
    }

    private bool IsSameCluster(SerdeRegistration other) =>
        other.Owner == _cluster
        || ClusterConfiguration.AreSameServers(other.Owner.Configuration.BootstrapServers, _cluster.Configuration.BootstrapServers);

    private bool HasOtherRegistry(SerdeRegistration other, IServiceProvider services) =>
        other.Kind != SerdeKind.Plain
        && other.Owner != _cluster
        && _cluster.Registry.FindUrl(services) is { } url
        && other.Owner.Registry.FindUrl(services) != url;
}
