using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client;
using RawProducer = Barnabas.Client.Producer<byte[]?, byte[]?>;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>A topic that a hosted consumer writes. Immutable.</summary>
/// <param name="Topic">The topic, or null to test only the connection.</param>
/// <param name="IsDeadLetter">Whether the topic may be in another cluster. All other records must reach the consumer's cluster.</param>
internal readonly record struct ForwardingTarget(string? Topic, bool IsDeadLetter = false);

/// <summary>Selects the producer with which a hosted consumer writes each topic. Safe on any thread.</summary>
internal sealed class ForwardingProducers : IAsyncDisposable
{
    private readonly ForwardingRoute _preferred,
        _consumer;
    private readonly ForwardingRoute? _common;
    private readonly ConcurrentDictionary<ForwardingTarget, ForwardingRoute> _selected = new();

    public ForwardingProducers(ForwardingSettings settings)
    {
        _preferred = new(settings.Preferred, settings);
        _consumer = _preferred.HasConsumerAddress ? _preferred : new(settings.Consumer, settings);
        _common = settings.Common is { } common ? new(common, settings) : null;
    }

    /// <summary>Whether dead letters go to the consumer's own address, if their topic exists there.</summary>
    public bool HasConsumerAddress => _preferred.HasConsumerAddress;

    private IEnumerable<ForwardingRoute> Routes => new[] { _preferred, _consumer, _common }.OfType<ForwardingRoute>().Distinct();

    /// <summary>Runs a send with the producer for its topic.</summary>
    /// <exception cref="BarnabasException">The send failed.</exception>
    public async Task SendAsync(ForwardingTarget target, Func<RawProducer, Task> send, CancellationToken cancellationToken)
    {
        var routes =
            _selected.TryGetValue(target, out var selected) ? [selected]
            : GetCandidates(target) is [var only] ? [only]
            : Array.ConvertAll(await ProbeAsync(target, cancellationToken).ConfigureAwait(false), probe => probe.Route);
        foreach (var route in routes)
        {
            try
            {
                await SendAsync(route, send).ConfigureAwait(false);
                _selected[target] = route;
                return;
            }
            catch (BarnabasException error)
                when (route != routes[^1] && error.Error is ErrorCode.TopicAuthorizationFailed or ErrorCode.UnknownTopicOrPartition)
            {
                // Only a send shows which route may create a missing topic.
            }
            catch (BarnabasException error) when (error.Error != ErrorCode.MessageTooLarge)
            {
                _selected.TryRemove(target, out _);
                throw;
            }
        }
    }

    /// <summary>Returns the first route that can write the topic, or else those that come closest, in the order of preference.</summary>
    public async Task<TopicProbe[]> ProbeAsync(ForwardingTarget target, CancellationToken cancellationToken)
    {
        var probes = new List<TopicProbe>();
        foreach (var route in GetCandidates(target))
        {
            var probe = await route.ProbeAsync(target.Topic, cancellationToken).ConfigureAwait(false);
            if (!target.IsDeadLetter && !await IsConsumerClusterAsync(probe, cancellationToken).ConfigureAwait(false))
            {
                continue;
            }

            probes.Add(probe);

            // An outage of the consumer's cluster must not divert records.
            if (probe.Access == TopicAccess.Writable || (probe.Access == TopicAccess.Unknown && route.HasConsumerAddress))
            {
                break;
            }
        }

        var best = probes.Min(probe => probe.Access);
        return [.. probes.Where(probe => probe.Access == best)];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var route in Routes)
        {
            await route.DisposeAsync().ConfigureAwait(false);
        }
    }

    // A full schedule topic returns the same error code.
    private static bool IsFromMirrorTopic(BarnabasException error) =>
        error.Error == ErrorCode.PolicyViolation && error.Message.Contains("belongs to the mirror", StringComparison.Ordinal);

    private async Task SendAsync(ForwardingRoute route, Func<RawProducer, Task> send)
    {
        try
        {
            await send(route.Producer).ConfigureAwait(false);
        }
        catch (BarnabasException error) when (IsFromMirrorTopic(error) && route.HasConsumerAddress && FindRemoteRoute() is { } source)
        {
            // The consumer reads a read-only mirror, which receives its records through the source cluster.
            await send(source.Producer).ConfigureAwait(false);
        }
    }

    private ForwardingRoute? FindRemoteRoute() => Routes.FirstOrDefault(route => !route.HasConsumerAddress);

    private ForwardingRoute[] GetCandidates(ForwardingTarget target) =>
        target.IsDeadLetter && !_preferred.HasConsumerAddress ? [_preferred] : [.. Routes];

    private async Task<bool> IsConsumerClusterAsync(TopicProbe probe, CancellationToken cancellationToken) =>
        probe.Route.HasConsumerAddress
        || (probe.ClusterId is { } id && id == (await _consumer.ProbeAsync(null, cancellationToken).ConfigureAwait(false)).ClusterId);
}
