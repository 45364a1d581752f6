using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Serialization;
using Barnabas.Messages;
using RawProducer = Barnabas.Client.Producer<byte[]?, byte[]?>;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>The producers of a hosted consumer, which are created on first use. Safe on any thread.</summary>
/// <param name="options">The settings of the producer section, which may name another cluster than the consumer's.</param>
/// <param name="consumer">The consumer's settings.</param>
internal sealed class ForwardingProducers(ProducerOptions options, ConsumerOptions consumer) : IAsyncDisposable
{
    private readonly Lazy<RawProducer> _configured = new(() => new(options)),
        _local =
            new(() =>
                new(new ProducerCore(consumer.ToConnectionSettings(), options.ToSettings()), Serdes.For<byte[]?>(), Serdes.For<byte[]?>())
            );
    private volatile RawProducer? _chosen;

    /// <summary>The producer for the cluster of the producer section.</summary>
    public RawProducer Configured => _configured.Value;

    /// <summary>Runs a send whose record must arrive in the consumer's cluster.</summary>
    /// <exception cref="BarnabasException">A cluster did not respond, or the send failed.</exception>
    public async Task SendToConsumerClusterAsync(Func<RawProducer, Task> send, CancellationToken cancellationToken)
    {
        var producer = _chosen ??= await IsSameClusterAsync(cancellationToken).ConfigureAwait(false) ? Configured : _local.Value;
        try
        {
            await send(producer).ConfigureAwait(false);
        }
        catch (BarnabasException error) when (IsFromMirrorTopic(error) && producer != Configured)
        {
            // The consumer reads a read-only mirror, which receives its records through the source cluster.
            await send(Configured).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var producer in new[] { _configured, _local }.Where(producer => producer.IsValueCreated))
        {
            await producer.Value.DisposeAsync().ConfigureAwait(false);
        }
    }

    // A full schedule topic returns the same error code.
    private static bool IsFromMirrorTopic(BarnabasException error) =>
        error.Error == ErrorCode.PolicyViolation && error.Message.Contains("belongs to the mirror", StringComparison.Ordinal);

    private async Task<bool> IsSameClusterAsync(CancellationToken cancellationToken) =>
        options.BootstrapServers == consumer.BootstrapServers
        || (
            await GetClusterIdAsync(Configured, cancellationToken).ConfigureAwait(false) is { } id
            && id == await GetClusterIdAsync(_local.Value, cancellationToken).ConfigureAwait(false)
        );

    private async Task<string?> GetClusterIdAsync(RawProducer producer, CancellationToken cancellationToken)
    {
        var metadata = await producer
            .Client.SendAsync<MetadataResponse>(
                RequestTarget.Any,
                _ => new MetadataRequest { Topics = [] },
                response => response.ErrorCode,
                options.RequestTimeoutMs,
                cancellationToken
            )
            .ConfigureAwait(false);
        return metadata.ClusterId;
    }
}
