using System.Buffers;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Stands in for a serde that is created asynchronously, because the host constructs producers before it starts. Without a started host,
/// the first use blocks while it creates the serde. Thread-safe.
/// </summary>
internal sealed class StartupSerde<T>(
    SchemaRegistryClient registry,
    Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<T>>> create
) : ISerde<T?>, IContextualSerializer<T?>, IPreparingDeserializer<T?>, IHostedLifecycleService
{
    private volatile SchemaSerde<T>? _serde;

    // Registering a schema is idempotent, so concurrent first uses are harmless.
    private SchemaSerde<T> Serde => _serde ??= Task.Run(() => create(registry, CancellationToken.None)).GetAwaiter().GetResult();

    public bool Serialize(T? value, IBufferWriter<byte> output) => Serde.Serialize(value, output);

    public bool Serialize(T? value, IBufferWriter<byte> output, SerializerContext context) =>
        Serde.MultiType?.Serialize(value, output, context) ?? Serialize(value, output);

    public T? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
        isNull && default(T) is null ? default : Serde.Deserialize(bytes, isNull);

    public ValueTask<IDeserializer<T?>> PrepareAsync(
        ReadOnlySpan<byte> bytes,
        DeserializationContext context,
        CancellationToken cancellationToken
    ) => Serde.PrepareAsync(bytes, context, cancellationToken);

    public async Task StartingAsync(CancellationToken cancellationToken) =>
        _serde ??= await create(registry, cancellationToken).ConfigureAwait(false);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
