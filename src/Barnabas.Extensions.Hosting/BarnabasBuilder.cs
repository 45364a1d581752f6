using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Contracts;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Extensions.Hosting.Consuming;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Registers the producers and consumers of one cluster with dependency injection. Owned by the thread that configures the services.
/// </summary>
public sealed class BarnabasBuilder
{
    private readonly IServiceCollection _services;
    private readonly HostedClientSettings _settings;
    private readonly ClusterSerdes _serdes;

    /// <summary>The builder that <c>AddBarnabas</c> returned, which has no serde for single clients.</summary>
    private readonly BarnabasBuilder _root;
    private readonly SerdeSource? _keys,
        _values;

    internal BarnabasBuilder(IServiceCollection services, ClusterConfiguration configuration)
    {
        _services = services;
        _settings = configuration.Settings;
        _serdes = new(services, configuration, ClientCatalog.GetOrAdd(services));
        _root = this;
    }

    private BarnabasBuilder(BarnabasBuilder root, SerdeSource? keys, SerdeSource? values)
    {
        (_services, _settings, _serdes) = (root._services, root._settings, root._serdes);
        (_root, _keys, _values) = (root, keys, values);
    }

    /// <summary>
    /// Registers the serde that this builder's producers and consumers use for a type, such as
    /// <c>Serdes.Json(MyContext.Default.Order)</c>. Other builders use it if they have none for the type. Strings, numbers, GUIDs and bytes
    /// need no registration.
    /// </summary>
    public BarnabasBuilder AddSerde<T>(ISerde<T> serde)
    {
        _serdes.AddSerde(serde);
        return this;
    }

    /// <summary>
    /// Registers the cluster's <see cref="SchemaRegistryClient"/> as a singleton. Its options come from the <c>SchemaRegistry</c> section
    /// of the cluster's settings.
    /// </summary>
    /// <param name="configure">Changes the configured options, for example to set the URL.</param>
    public BarnabasBuilder AddSchemaRegistry(Action<SchemaRegistryOptions>? configure = null)
    {
        _serdes.Registry.Add(configure, serviceKey: null);
        return this;
    }

    /// <summary>Like <see cref="AddSchemaRegistry"/>, for an application that injects the registries of several clusters.</summary>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>.</param>
    /// <param name="configure">Changes the configured options, for example to set the URL.</param>
    public BarnabasBuilder AddKeyedSchemaRegistry(object serviceKey, Action<SchemaRegistryOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(serviceKey);
        _serdes.Registry.Add(configure, serviceKey);
        return this;
    }

    /// <summary>
    /// Registers the serde that this builder's producers and consumers use for a type, and creates it before the hosted services start. The
    /// host fails to start if the registry is unavailable or rejects the schema, or if several producers, or several clients of
    /// <c>GenericRecord</c>, would share a type that is registered with different schemas. Requires <see cref="AddSchemaRegistry"/>.
    /// </summary>
    /// <remarks>The serde applies to keys and values. For a key such as a string, call <see cref="WithKeySchemaSerde"/> instead.</remarks>
    /// <param name="create">Creates the serde with a method of the format's package, such as <c>CreateAvroSerdeAsync</c>.</param>
    public BarnabasBuilder AddSchemaSerde<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create)
    {
        _serdes.AddSchemaSerde(create);
        return this;
    }

    /// <summary>
    /// Registers the deserializer that this builder's consumers use for a type, in place of its serde. The host starts without contacting
    /// the registry. Requires <see cref="AddSchemaRegistry"/>.
    /// </summary>
    /// <param name="create">Creates the deserializer with a method of the format's package, such as <c>CreateAvroDeserializer</c>.</param>
    public BarnabasBuilder AddSchemaDeserializer<T>(Func<SchemaRegistryClient, IDeserializer<T>> create)
    {
        _serdes.AddSchemaDeserializer(create);
        return this;
    }

    /// <summary>
    /// Returns a builder whose clients use this serde for their values, instead of a registered one. Adding a client to that builder
    /// returns the original builder, so in a chain of calls, the serde applies to the next client only. A client of another type fails with
    /// an <see cref="InvalidOperationException"/> when it is created.
    /// </summary>
    [Pure]
    public BarnabasBuilder WithValueSerde<T>(ISerde<T> serde) => With(_keys, ToSource(serde));

    /// <summary>Like <see cref="WithValueSerde"/>, with a serde that is created as in <see cref="AddSchemaSerde"/>.</summary>
    [Pure]
    public BarnabasBuilder WithValueSchemaSerde<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create) =>
        With(_keys, _serdes.CreateSource(create));

    /// <summary>Like <see cref="WithValueSerde"/>, for a consumer.</summary>
    [Pure]
    public BarnabasBuilder WithValueDeserializer<T>(IDeserializer<T> deserializer) => With(_keys, ToSource(deserializer));

    /// <summary>Like <see cref="WithValueSerde"/>, with a deserializer that is created as in <see cref="AddSchemaDeserializer"/>.</summary>
    [Pure]
    public BarnabasBuilder WithValueSchemaDeserializer<T>(Func<SchemaRegistryClient, IDeserializer<T>> create) =>
        With(_keys, _serdes.CreateSource(create));

    /// <summary>Like <see cref="WithValueSerde"/>, for the keys.</summary>
    [Pure]
    public BarnabasBuilder WithKeySerde<T>(ISerde<T> serde) => With(ToSource(serde), _values);

    /// <summary>Like <see cref="WithKeySerde"/>, with a serde that is created as in <see cref="AddSchemaSerde"/>.</summary>
    [Pure]
    public BarnabasBuilder WithKeySchemaSerde<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create) =>
        With(_serdes.CreateSource(create), _values);

    /// <summary>Like <see cref="WithKeySerde"/>, for a consumer.</summary>
    [Pure]
    public BarnabasBuilder WithKeyDeserializer<T>(IDeserializer<T> deserializer) => With(ToSource(deserializer), _values);

    /// <summary>Like <see cref="WithKeySerde"/>, with a deserializer that is created as in <see cref="AddSchemaDeserializer"/>.</summary>
    [Pure]
    public BarnabasBuilder WithKeySchemaDeserializer<T>(Func<SchemaRegistryClient, IDeserializer<T>> create) =>
        With(_serdes.CreateSource(create), _values);

    /// <summary>Registers a singleton <see cref="Producer{TKey,TValue}"/>, also as <see cref="IProducer{TKey,TValue}"/>.</summary>
    /// <param name="configure">Changes the configured options.</param>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>, which distinguishes producers of the same types, or null.</param>
    public BarnabasBuilder AddProducer<TKey, TValue>(Action<ProducerOptions>? configure = null, object? serviceKey = null)
    {
        var (keys, values) = CreateLookups<TKey, TValue>(isWritten: true);
        return AddClient<IProducer<TKey, TValue>, Producer<TKey, TValue>>(
            serviceKey,
            "Barnabas.Producer",
            (services, logger) =>
            {
                var options = _settings.CreateProducerOptions(logger);
                configure?.Invoke(options);
                return new(options, keys.FindSerializer(services, logger), values.FindSerializer(services, logger));
            },
            client => client.Client
        );
    }

    /// <summary>
    /// Registers a singleton <see cref="Consumer{TKey,TValue}"/>, also as <see cref="IConsumer{TKey,TValue}"/>, for a service that runs its
    /// own read loop.
    /// </summary>
    /// <param name="configure">Changes the configured options, for example to set the group.</param>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>, which distinguishes consumers of the same types, or null.</param>
    public BarnabasBuilder AddConsumer<TKey, TValue>(Action<ConsumerOptions>? configure = null, object? serviceKey = null)
    {
        var (keys, values) = CreateLookups<TKey, TValue>();
        return AddClient<IConsumer<TKey, TValue>, Consumer<TKey, TValue>>(
            serviceKey,
            "Barnabas.Consumer",
            (services, logger) =>
            {
                var options = _settings.CreateConsumerOptions(logger);
                configure?.Invoke(options);
                LoggingListener.AddTo(options, logger);
                return new(options, keys.FindDeserializer(services, logger), values.FindDeserializer(services, logger));
            },
            client => client.Client
        );
    }

    /// <summary>
    /// Registers a hosted consumer that passes each record to a handler class, in a new service scope. The class is registered as scoped
    /// unless it is already a service.
    /// </summary>
    /// <param name="groupId">The consumer group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="configure">Sets the concurrency, retries and dead-letter topic.</param>
    public BarnabasBuilder AddConsumer<
        TKey,
        TValue,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(string groupId, string topic, Action<HandlingOptions>? configure = null)
        where THandler : class, IRecordHandler<TKey, TValue>
    {
        _services.TryAddScoped<THandler>();
        return AddRecordHandler(groupId, topic, configure, CreateScopedHandler<TKey, TValue, THandler>);
    }

    /// <summary>Registers a hosted consumer that passes each record to a delegate.</summary>
    /// <param name="groupId">The consumer group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="handle">The handler, with the contract of <see cref="IRecordHandler{TKey,TValue}.HandleAsync"/>.</param>
    /// <param name="configure">Sets the concurrency, retries and dead-letter topic.</param>
    public BarnabasBuilder AddConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        Action<HandlingOptions>? configure = null
    ) => AddRecordHandler<TKey, TValue>(groupId, topic, configure, _ => handle);

    /// <summary>
    /// Registers a hosted consumer that passes batches to a handler class, one at a time and each in a new service scope. See
    /// <see cref="HandlingOptions.MaxBatchSize"/> and <see cref="HandlingOptions.MaxBatchWait"/>.
    /// </summary>
    /// <param name="groupId">The consumer group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="configure">Sets the batch limits, retries and dead-letter topic.</param>
    public BarnabasBuilder AddBatchConsumer<
        TKey,
        TValue,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(string groupId, string topic, Action<HandlingOptions>? configure = null)
        where THandler : class, IBatchHandler<TKey, TValue>
    {
        _services.TryAddScoped<THandler>();
        return AddBatchHandler<TKey, TValue>(groupId, topic, configure, services => async (records, cancellationToken) =>
            {
                await using var scope = services.CreateAsyncScope();
                await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(records, cancellationToken).ConfigureAwait(false);
            });
    }

    /// <summary>Registers a hosted consumer that passes batches to a delegate, one at a time.</summary>
    /// <param name="groupId">The consumer group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="handle">The handler, with the contract of <see cref="IBatchHandler{TKey,TValue}.HandleAsync"/>.</param>
    /// <param name="configure">Sets the batch limits, retries and dead-letter topic.</param>
    public BarnabasBuilder AddBatchConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Func<IReadOnlyList<ConsumeRecord<TKey, TValue>>, CancellationToken, ValueTask> handle,
        Action<HandlingOptions>? configure = null
    ) => AddBatchHandler<TKey, TValue>(groupId, topic, configure, _ => handle);

    /// <summary>
    /// Registers a hosted consumer that resolves the checks of half messages with a checker class, in a new service scope for each check.
    /// A check counts as processed only after the broker has acknowledged its outcome. A new group starts at the earliest offset.
    /// </summary>
    /// <param name="groupId">The consumer group, which all instances of the service share.</param>
    /// <param name="checkTopic">The check topic, or a comma-separated list of check topics.</param>
    /// <param name="configure">Sets the concurrency and retries. <see cref="HandlingOptions.Backoff"/> is not supported.</param>
    public BarnabasBuilder AddTransactionChecker<
        TKey,
        TValue,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TChecker
    >(string groupId, string checkTopic, Action<HandlingOptions>? configure = null)
        where TChecker : class, ITransactionChecker<TKey, TValue>
    {
        _services.TryAddScoped<TChecker>();
        return AddHostedConsumer<TKey, TValue>(groupId, checkTopic, Configure, CreateHandlers, sendsOutcomes: true);

        void Configure(HandlingOptions options)
        {
            options.Consumer.OffsetReset = OffsetReset.Earliest;
            configure?.Invoke(options);
            if (options.Backoff is not null)
            {
                // The schedule topic would replace the headers that identify the held record.
                throw new ArgumentException($"The checker of group {groupId} cannot use Backoff. The broker repeats unresolved checks.");
            }
        }

        static Handlers CreateHandlers(
            IServiceProvider services,
            RecordDeserializer<TKey, TValue> deserializer,
            FailedRecordForwarder forwarder
        )
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            return new(deserializer.Bind(prepared => new CheckHandler<TKey, TValue>(CheckAsync, prepared, forwarder, logger).HandleAsync));

            async Task<LocalTransactionOutcome> CheckAsync(TransactionCheck<TKey, TValue> check, CancellationToken cancellationToken)
            {
                await using var scope = services.CreateAsyncScope();
                return await scope
                    .ServiceProvider.GetRequiredService<TChecker>()
                    .CheckAsync(check, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Registers a singleton <see cref="ShareConsumer{TKey,TValue}"/>, also as <see cref="IShareConsumer{TKey,TValue}"/>, for a service
    /// that runs its own read loop.
    /// </summary>
    /// <param name="configure">Changes the configured options, for example to set the group.</param>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>, which distinguishes consumers of the same types, or null.</param>
    public BarnabasBuilder AddShareConsumer<TKey, TValue>(Action<ShareConsumerOptions>? configure = null, object? serviceKey = null)
    {
        var (keys, values) = CreateLookups<TKey, TValue>();
        return AddClient<IShareConsumer<TKey, TValue>, ShareConsumer<TKey, TValue>>(
            serviceKey,
            "Barnabas.Consumer",
            (services, logger) =>
            {
                var options = _settings.CreateShareConsumerOptions(logger);
                configure?.Invoke(options);
                return new(options, keys.FindDeserializer(services, logger), values.FindDeserializer(services, logger));
            },
            client => client.Client
        );
    }

    /// <summary>
    /// Registers a hosted share consumer that passes each record to a handler class, in a new service scope. A record is accepted when the
    /// handler returns, rejected when it throws <see cref="RejectRecordException"/>, and released after any other exception.
    /// </summary>
    /// <param name="groupId">The share group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="configure">Sets the concurrency and the consumer's options.</param>
    public BarnabasBuilder AddShareConsumer<
        TKey,
        TValue,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(string groupId, string topic, Action<ShareHandlingOptions>? configure = null)
        where THandler : class, IRecordHandler<TKey, TValue>
    {
        _services.TryAddScoped<THandler>();
        return AddShareHandler(groupId, topic, configure, CreateScopedHandler<TKey, TValue, THandler>);
    }

    /// <summary>Registers a hosted share consumer that passes each record to a delegate.</summary>
    /// <param name="groupId">The share group.</param>
    /// <param name="topic">The topic, or a comma-separated list of topics.</param>
    /// <param name="handle">The handler, with the contract of <see cref="IRecordHandler{TKey,TValue}.HandleAsync"/>.</param>
    /// <param name="configure">Sets the concurrency and the consumer's options.</param>
    public BarnabasBuilder AddShareConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        Action<ShareHandlingOptions>? configure = null
    ) => AddShareHandler(groupId, topic, configure, _ => handle);

    private static Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> CreateScopedHandler<TKey, TValue, THandler>(
        IServiceProvider services
    )
        where THandler : class, IRecordHandler<TKey, TValue> =>
        async (record, cancellationToken) =>
        {
            await using var scope = services.CreateAsyncScope();
            await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(record, cancellationToken).ConfigureAwait(false);
        };

    private static ILogger CreateLogger(IServiceProvider services, string name) =>
        services.GetRequiredService<ILoggerFactory>().CreateLogger(name);

    private static SerdeSource ToSource(object serde)
    {
        ArgumentNullException.ThrowIfNull(serde);
        return _ => serde;
    }

    private BarnabasBuilder With(SerdeSource? keys, SerdeSource? values) => new(_root, keys, values);

    private (SerdeLookup<TKey> Keys, SerdeLookup<TValue> Values) CreateLookups<TKey, TValue>(bool isWritten = false) =>
        (new(_serdes, _keys, isWritten), new(_serdes, _values, isWritten));

    /// <summary>Registers a client that the application injects, by its class and by its interface.</summary>
    private BarnabasBuilder AddClient<TService, TClient>(
        object? serviceKey,
        string category,
        Func<IServiceProvider, ILogger, TClient> create,
        Func<TClient, ClientCore> getCore
    )
        where TService : class
        where TClient : class, TService
    {
        _serdes.Catalog.AddService(typeof(TClient), serviceKey);
        _services.AddKeyedSingleton(serviceKey, (services, _) =>
        {
            var logger = CreateLogger(services, category);
            _serdes.Catalog.WarnIfReplaced(typeof(TClient), serviceKey, logger);
            return create(services, logger);
        });
        _services.AddKeyedSingleton<TService>(serviceKey, (services, _) => services.GetRequiredKeyedService<TClient>(serviceKey));
        _services.AddSingleton(new RegisteredClient(services => getCore(services.GetRequiredKeyedService<TClient>(serviceKey))));
        return _root;
    }

    private BarnabasBuilder AddRecordHandler<TKey, TValue>(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask>> createHandler
    ) => AddHostedConsumer<TKey, TValue>(groupId, topic, configure, (services, deserializer, _) =>
        {
            var handle = createHandler(services);
            return new Handlers(
                deserializer.Bind(prepared => (record, cancellationToken) => handle(prepared.Deserialize(record), cancellationToken))
            );
        });

    private BarnabasBuilder AddBatchHandler<TKey, TValue>(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, Func<IReadOnlyList<ConsumeRecord<TKey, TValue>>, CancellationToken, ValueTask>> createHandler
    ) => AddHostedConsumer<TKey, TValue>(groupId, topic, configure, (services, deserializer, _) =>
        {
            var handle = createHandler(services);
            return new Handlers(
                deserializer.Bind(prepared => (record, cancellationToken) => handle([prepared.Deserialize(record)], cancellationToken)),
                deserializer.BindBatch(handle)
            );
        });

    private BarnabasBuilder AddShareHandler<TKey, TValue>(
        string groupId,
        string topic,
        Action<ShareHandlingOptions>? configure,
        Func<IServiceProvider, Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask>> createHandler
    )
    {
        var (keys, values) = CreateLookups<TKey, TValue>();
        _services.AddSingleton<IHostedService>(services =>
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            var options = new ShareHandlingOptions(_settings.CreateShareConsumerOptions(logger));
            options.Consumer.GroupId = groupId;
            configure?.Invoke(options);
            return new HostedShareConsumer<TKey, TValue>(
                topic,
                options,
                createHandler(services),
                keys.FindDeserializer(services, logger),
                values.FindDeserializer(services, logger),
                services.GetRequiredService<BarnabasHealthCheck>(),
                logger
            );
        });
        return _root;
    }

    private BarnabasBuilder AddHostedConsumer<TKey, TValue>(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, RecordDeserializer<TKey, TValue>, FailedRecordForwarder, Handlers> createHandlers,
        bool sendsOutcomes = false
    )
    {
        var (keys, values) = CreateLookups<TKey, TValue>();

        _services.TryAddSingleton<RetryTopicClaims>();

        // AddHostedService would deduplicate two consumers of the same class.
        _services.AddSingleton<IHostedService>(services =>
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            var consumer = _settings.CreateConsumerOptions(logger);
            var options = new HandlingOptions(consumer, ForwardingSettings.CreateOptions(_serdes.Configuration, logger));
            consumer.GroupId = groupId;
            configure?.Invoke(options);
            options.DrainTimeout ??= HostShutdown.GetDrainTimeout(_services, services);
            var deserializer = new RecordDeserializer<TKey, TValue>(
                keys.FindDeserializer(services, logger) ?? Serdes.For<TKey>(),
                values.FindDeserializer(services, logger) ?? Serdes.For<TValue>()
            );
            var forwarder = new FailedRecordForwarder(_serdes.Configuration, options, sendsOutcomes, logger);
            var health = services.GetRequiredService<BarnabasHealthCheck>();
            health.Add(forwarder);
            var (handlers, claims) = (createHandlers(services, deserializer, forwarder), services.GetRequiredService<RetryTopicClaims>());
            claims.Add(HostedConsumer.SplitTopics(topic, consumer.GroupId), options, handlers, logger);
            return new HostedConsumer(topic, options, handlers, forwarder, claims, health, logger);
        });
        return _root;
    }
}
