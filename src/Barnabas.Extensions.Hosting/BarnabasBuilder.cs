using System.Diagnostics.CodeAnalysis;
using Barnabas.Client;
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
    /// <summary>Keeps this package's deserializers apart from those that an application registers for its own use.</summary>
    private static readonly object DeserializerKey = new();

    private readonly IServiceCollection _services;
    private readonly HostedClientSettings _settings;

    internal BarnabasBuilder(IServiceCollection services, HostedClientSettings settings)
    {
        _services = services;
        _settings = settings;
    }

    /// <summary>
    /// Registers the serde that all producers and consumers use for a type, such as <c>Serdes.Json(MyContext.Default.Order)</c>. Strings,
    /// numbers, GUIDs and bytes need no registration.
    /// </summary>
    public BarnabasBuilder AddSerde<T>(ISerde<T> serde)
    {
        _services.AddSingleton(serde);
        return this;
    }

    /// <summary>
    /// Registers the cluster's <see cref="SchemaRegistryClient"/> as a singleton. Its options come from the <c>SchemaRegistry</c> section
    /// of the cluster's settings.
    /// </summary>
    /// <param name="configure">Changes the configured options, for example to set the URL.</param>
    public BarnabasBuilder AddSchemaRegistry(Action<SchemaRegistryOptions>? configure = null)
    {
        _services.AddKeyedSingleton(_settings, (services, _) =>
        {
            var options = _settings.CreateSchemaRegistryOptions();
            if (services.GetService<ILogger<SchemaRegistryClient>>() is { } logger)
            {
                options.OnWarning = warning => Log.Notice(logger, warning);
            }

            configure?.Invoke(options);
            return new SchemaRegistryClient(options);
        });
        _services.TryAddSingleton(GetRegistry);
        return this;
    }

    /// <summary>
    /// Registers the serde that all producers and consumers use for a type, and creates it before the hosted services start. The host fails
    /// to start if the registry is unavailable or rejects the schema. Requires <see cref="AddSchemaRegistry"/>.
    /// </summary>
    /// <param name="create">Creates the serde with a method of the format's package, such as <c>CreateAvroSerdeAsync</c>.</param>
    public BarnabasBuilder AddSchemaSerde<T>(Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        _services.AddKeyedSingleton(create, (services, _) => new StartupSerde<T>(GetRegistry(services), create));
        _services.AddSingleton<ISerde<T?>>(services => services.GetRequiredKeyedService<StartupSerde<T>>(create));
        _services.AddSingleton<IHostedService>(services => services.GetRequiredKeyedService<StartupSerde<T>>(create));
        return this;
    }

    /// <summary>
    /// Registers the deserializer that all consumers use for a type, in place of its serde. The host starts without contacting the
    /// registry. Requires <see cref="AddSchemaRegistry"/>.
    /// </summary>
    /// <param name="create">Creates the deserializer with a method of the format's package, such as <c>CreateAvroDeserializer</c>.</param>
    public BarnabasBuilder AddSchemaDeserializer<T>(Func<SchemaRegistryClient, IDeserializer<T>> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        _services.AddKeyedSingleton(DeserializerKey, (services, _) => create(GetRegistry(services)));
        return this;
    }

    /// <summary>Registers a singleton <see cref="Producer{TKey,TValue}"/>, also as <see cref="IProducer{TKey,TValue}"/>.</summary>
    /// <param name="configure">Changes the configured options.</param>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>, which distinguishes producers of the same types, or null.</param>
    public BarnabasBuilder AddProducer<TKey, TValue>(Action<ProducerOptions>? configure = null, object? serviceKey = null)
    {
        _services.AddKeyedSingleton(serviceKey, (services, _) =>
        {
            var options = _settings.CreateProducerOptions(CreateLogger(services, "Barnabas.Producer"));
            configure?.Invoke(options);
            return new Producer<TKey, TValue>(options, services.GetService<ISerde<TKey>>(), services.GetService<ISerde<TValue>>());
        });
        _services.AddKeyedSingleton<IProducer<TKey, TValue>>(serviceKey, (services, _) => Resolve(services));
        _services.AddSingleton(new RegisteredClient(services => Resolve(services).Client));
        return this;

        Producer<TKey, TValue> Resolve(IServiceProvider services) => services.GetRequiredKeyedService<Producer<TKey, TValue>>(serviceKey);
    }

    /// <summary>
    /// Registers a singleton <see cref="Consumer{TKey,TValue}"/>, also as <see cref="IConsumer{TKey,TValue}"/>, for a service that runs its
    /// own read loop.
    /// </summary>
    /// <param name="configure">Changes the configured options, for example to set the group.</param>
    /// <param name="serviceKey">The key for <c>[FromKeyedServices]</c>, which distinguishes consumers of the same types, or null.</param>
    public BarnabasBuilder AddConsumer<TKey, TValue>(Action<ConsumerOptions>? configure = null, object? serviceKey = null)
    {
        _services.AddKeyedSingleton(serviceKey, (services, _) =>
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            var options = _settings.CreateConsumerOptions(logger);
            configure?.Invoke(options);
            LoggingListener.AddTo(options, logger);
            return new Consumer<TKey, TValue>(options, FindDeserializer<TKey>(services), FindDeserializer<TValue>(services));
        });
        _services.AddKeyedSingleton<IConsumer<TKey, TValue>>(serviceKey, (services, _) => Resolve(services));
        _services.AddSingleton(new RegisteredClient(services => Resolve(services).Client));
        return this;

        Consumer<TKey, TValue> Resolve(IServiceProvider services) => services.GetRequiredKeyedService<Consumer<TKey, TValue>>(serviceKey);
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
        return AddHostedConsumer(groupId, checkTopic, Configure, CreateHandlers);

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

        static Handlers CreateHandlers(IServiceProvider services, FailedRecordForwarder forwarder)
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            return new(
                CreateDeserializer<TKey, TValue>(services)
                    .Bind(deserializer => new CheckHandler<TKey, TValue>(CheckAsync, deserializer, forwarder, logger).HandleAsync)
            );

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
        _services.AddKeyedSingleton(serviceKey, (services, _) =>
        {
            var options = _settings.CreateShareConsumerOptions(CreateLogger(services, "Barnabas.Consumer"));
            configure?.Invoke(options);
            return new ShareConsumer<TKey, TValue>(options, FindDeserializer<TKey>(services), FindDeserializer<TValue>(services));
        });
        _services.AddKeyedSingleton<IShareConsumer<TKey, TValue>>(serviceKey, (services, _) => Resolve(services));
        _services.AddSingleton(new RegisteredClient(services => Resolve(services).Client));
        return this;

        ShareConsumer<TKey, TValue> Resolve(IServiceProvider services) =>
            services.GetRequiredKeyedService<ShareConsumer<TKey, TValue>>(serviceKey);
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

    private static RecordDeserializer<TKey, TValue> CreateDeserializer<TKey, TValue>(IServiceProvider services) =>
        new(FindDeserializer<TKey>(services) ?? Serdes.For<TKey>(), FindDeserializer<TValue>(services) ?? Serdes.For<TValue>());

    // A hosted consumer must also work in a container without keyed services.
    private static IDeserializer<T>? FindDeserializer<T>(IServiceProvider services) =>
        (services as IKeyedServiceProvider)?.GetKeyedService<IDeserializer<T>>(DeserializerKey) ?? services.GetService<ISerde<T>>();

    private SchemaRegistryClient GetRegistry(IServiceProvider services) =>
        services.GetKeyedService<SchemaRegistryClient>(_settings)
        ?? throw new InvalidOperationException(
            $"A schema serializer needs a registry. Call {nameof(AddSchemaRegistry)} on the same builder."
        );

    private BarnabasBuilder AddRecordHandler<TKey, TValue>(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask>> createHandler
    ) => AddHostedConsumer(groupId, topic, configure, (services, _) =>
        {
            var handle = createHandler(services);
            var deserializer = CreateDeserializer<TKey, TValue>(services);
            return new Handlers(
                deserializer.Bind(prepared => (record, cancellationToken) => handle(prepared.Deserialize(record), cancellationToken))
            );
        });

    private BarnabasBuilder AddBatchHandler<TKey, TValue>(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, Func<IReadOnlyList<ConsumeRecord<TKey, TValue>>, CancellationToken, ValueTask>> createHandler
    ) => AddHostedConsumer(groupId, topic, configure, (services, _) =>
        {
            var handle = createHandler(services);
            var deserializer = CreateDeserializer<TKey, TValue>(services);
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
                FindDeserializer<TKey>(services),
                FindDeserializer<TValue>(services),
                services.GetRequiredService<BarnabasHealthCheck>(),
                logger
            );
        });
        return this;
    }

    private BarnabasBuilder AddHostedConsumer(
        string groupId,
        string topic,
        Action<HandlingOptions>? configure,
        Func<IServiceProvider, FailedRecordForwarder, Handlers> createHandlers
    )
    {
        // AddHostedService would deduplicate two consumers of the same class.
        _services.AddSingleton<IHostedService>(services =>
        {
            var logger = CreateLogger(services, "Barnabas.Consumer");
            var options = new HandlingOptions(_settings.CreateConsumerOptions(logger));
            options.Consumer.GroupId = groupId;
            configure?.Invoke(options);
            var forwarding = _settings.CreateProducerOptions(logger);

            // A configured transactional ID belongs to the application's producer, which a second producer would fence.
            forwarding.TransactionalId = null;

            // The consumer commits a record once it is forwarded, so the forwarded copy must not be lost.
            forwarding.Acks = Acks.All;
            var forwarder = new FailedRecordForwarder(new ForwardingProducers(forwarding, options.Consumer), groupId);
            var health = services.GetRequiredService<BarnabasHealthCheck>();
            return new HostedConsumer(topic, options, createHandlers(services, forwarder), forwarder, health, logger);
        });
        return this;
    }
}
