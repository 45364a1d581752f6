using System.Collections.Concurrent;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Extensions.Hosting;

/// <summary>Returns a serde or a deserializer. Each container has one instance of it.</summary>
internal delegate object SerdeSource(IServiceProvider services);

/// <summary>Whether a registration depends on a schema registry, and whether it can write.</summary>
internal enum SerdeKind
{
    Plain,
    SchemaSerde,
    SchemaDeserializer,
}

/// <summary>A serde or deserializer that a builder has for a type. Immutable.</summary>
internal sealed record SerdeRegistration(ClusterSerdes Owner, Type Type, SerdeKind Kind, SerdeSource Resolve);

/// <summary>
/// Registers the serdes of one builder, and records the types for which its clients need them. Written by the thread that configures the
/// services, and only read afterwards.
/// </summary>
internal sealed class ClusterSerdes(IServiceCollection collection, ClusterConfiguration configuration, ClientCatalog catalog)
{
    private readonly List<(Type Type, bool IsWritten)> _uses = [];

    public ClusterConfiguration Configuration => configuration;

    public ClientCatalog Catalog => catalog;

    public ClusterRegistry Registry { get; } = new(collection, configuration.Settings);

    /// <summary>Records that a client writes or reads keys or values of a type, without a serde of its own.</summary>
    public void AddUse(Type type, bool isWritten) => _uses.Add((type, isWritten));

    public bool Uses(Type type) => _uses.Exists(use => use.Type == type);

    public void AddSerde<T>(ISerde<T> serde)
    {
        collection.AddSingleton(serde);
        catalog.Serdes.Add(new(this, typeof(T), serde is SchemaSerde<T> ? SerdeKind.SchemaSerde : SerdeKind.Plain, _ => serde));
    }

    public void AddSchemaSerde<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        collection.AddKeyedSingleton(this, (_, _) => new ConcurrentDictionary<Type, int>());
        var source = AddStartupSerde<T>(services =>
            async (registry, cancellationToken) =>
            {
                var serde = await create(registry, cancellationToken).ConfigureAwait(false);
                var firstId = services.GetRequiredKeyedService<ConcurrentDictionary<Type, int>>(this).GetOrAdd(typeof(T), serde.SchemaId);
                ThrowIfSchemasConflict(typeof(T), firstId, serde.SchemaId);
                return serde;
            }
        );
        collection.AddSingleton(services => (ISerde<T?>)source(services));
        catalog.Serdes.Add(new(this, typeof(T), SerdeKind.SchemaSerde, source));
    }

    public void AddSchemaDeserializer<T>(Func<SchemaRegistryClient, IDeserializer<T>> create) =>
        catalog.Serdes.Add(new(this, typeof(T), SerdeKind.SchemaDeserializer, CreateSource(create)));

    /// <summary>Registers a serde that is created at the start, and that no client finds by its type.</summary>
    public SerdeSource CreateSource<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddStartupSerde<T>(_ => create);
    }

    /// <summary>Registers a deserializer that no client finds by its type.</summary>
    public SerdeSource CreateSource<T>(Func<SchemaRegistryClient, IDeserializer<T>> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        var key = new object();
        collection.AddKeyedSingleton(key, (services, _) => create(Registry.Get(services)));
        return services => services.GetRequiredKeyedService<IDeserializer<T>>(key);
    }

    private SerdeSource AddStartupSerde<T>(Func<IServiceProvider, Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>>> bind)
    {
        // The application's delegate cannot be the key, because two builders can receive the same one.
        var key = new object();
        collection.AddKeyedSingleton(key, (services, _) => new StartupSerde<T>(Registry.Get(services), bind(services)));
        collection.AddSingleton<IHostedService>(services => services.GetRequiredKeyedService<StartupSerde<T>>(key));
        return services => services.GetRequiredKeyedService<StartupSerde<T>>(key);
    }

    /// <summary>
    /// A producer writes its serde's schema ID, and a generic Avro record is read with its serde's schema. Any other reader depends only on
    /// its type. A serde with only one such use may be replaced on purpose.
    /// </summary>
    private void ThrowIfSchemasConflict(Type type, int firstId, int secondId)
    {
        var readsWithSchema =
            type.FullName == "Avro.Generic.GenericRecord"
            && !catalog.Serdes.Exists(each => each.Owner == this && each.Type == type && each.Kind == SerdeKind.SchemaDeserializer);
        if (firstId != secondId && _uses.Count(use => use.Type == type && (use.IsWritten || readsWithSchema)) > 1)
        {
            throw new InvalidOperationException(
                $"One builder has serdes for {type} with the schema IDs {firstId} and {secondId}, so its clients would all use the last "
                    + $"schema. Give each client its serde with {nameof(BarnabasBuilder.WithValueSchemaSerde)} or "
                    + $"{nameof(BarnabasBuilder.WithKeySchemaSerde)}."
            );
        }
    }
}
