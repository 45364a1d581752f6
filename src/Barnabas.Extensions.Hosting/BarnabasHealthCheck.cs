using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Extensions.Hosting.Consuming;
using Barnabas.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// Reports the failure status when a hosted consumer cannot read or a client gets no response from any broker within five seconds. Reports
/// <see cref="HealthStatus.Degraded"/> while a partition cannot be fetched or is stuck at a failing record, a consumer lacks its topic or
/// its coordinator, or a retry or dead-letter topic has not been writable since the start. Safe from any thread.
/// </summary>
public sealed class BarnabasHealthCheck : IHealthCheck
{
    private const int ProbeTimeoutMs = 5000,
        ProbeAttempts = 10;

    /// <summary>Longer than the failover of a coordinator.</summary>
    private const int MinOutageMs = 10_000;

    private readonly IServiceProvider _services;
    private readonly ConcurrentQueue<(ConsumerHealth Health, ClientCore Client)> _consumers = new();
    private readonly ConcurrentQueue<FailedRecordForwarder> _forwarders = new();

    internal BarnabasHealthCheck(IServiceProvider services) => _services = services;

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var failed = context.Registration?.FailureStatus ?? HealthStatus.Unhealthy;
        foreach (var (consumer, _) in _consumers)
        {
            if (consumer.FindFailure() is var (description, failure))
            {
                return new HealthCheckResult(failed, description, failure);
            }
        }

        ClientCore[] injected = [.. _services.GetServices<RegisteredClient>().Select(client => client.Resolve(_services)).Distinct()];
        var clients = injected.Concat(_consumers.Select(consumer => consumer.Client));
        var errors = await Task.WhenAll(clients.Select(client => ProbeAsync(client, cancellationToken))).ConfigureAwait(false);
        if (Array.Find(errors, error => error is not null) is { } unreachable)
        {
            return new HealthCheckResult(failed, $"No broker responds: {unreachable.Message}", unreachable);
        }

        var ofHosted = _consumers.Select(each =>
            FindOutageAsync(
                each.Client,
                () =>
                    each.Health.FindOutage(
                        Math.Min(MinOutageMs, each.Client.Settings.RequestTimeoutMs),
                        each.Client.FindFetchOutage?.Invoke()
                    ),
                cancellationToken
            )
        );
        var ofInjected = injected.Select(client => FindOutageAsync(client, () => client.FindFetchOutage?.Invoke(), cancellationToken));
        var outages = await Task.WhenAll(ofHosted.Concat(ofInjected)).ConfigureAwait(false);
        string[] problems =
        [
            .. outages.OfType<string>(),
            .. _consumers.SelectMany(consumer => consumer.Health.FindStuckPartitions()),
            .. _forwarders.SelectMany(forwarder => forwarder.Problems),
        ];
        return problems.Length > 0 ? HealthCheckResult.Degraded(string.Join("; ", problems)) : HealthCheckResult.Healthy();
    }

    /// <summary>Includes a hosted consumer in the check.</summary>
    internal void Add(ConsumerHealth health, ClientCore client) => _consumers.Enqueue((health, client));

    /// <summary>Includes the topics that a hosted consumer writes in the check.</summary>
    internal void Add(FailedRecordForwarder forwarder) => _forwarders.Enqueue(forwarder);

    private static async Task<string?> FindOutageAsync(ClientCore client, Func<string?> find, CancellationToken cancellationToken)
    {
        if (client.DisposedFailure is not null)
        {
            return null;
        }

        try
        {
            var outage = client.CallAsync(find);
            return await outage.WaitAsync(TimeSpan.FromMilliseconds(ProbeTimeoutMs), cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The client was disposed meanwhile, so its loop has stopped.
            return null;
        }
    }

    /// <summary>
    /// Sends a Metadata request over the client's own connections, so that its addresses and credentials are tested. Further attempts use
    /// separate connections, because one hung follower makes produce requests and commits block the connections to all other brokers.
    /// </summary>
    private static async Task<BarnabasException?> ProbeAsync(ClientCore client, CancellationToken cancellationToken)
    {
        var timeoutMs = Math.Min(ProbeTimeoutMs, client.Settings.RequestTimeoutMs);
        try
        {
            await client
                .SendAsync<MetadataResponse>(
                    new RequestTarget.AnyBroker(Math.Max(1, timeoutMs / ProbeAttempts), ConnectionUse.Probe),
                    _ => new MetadataRequest { Topics = [] },
                    _ => ErrorCode.None,
                    timeoutMs,
                    cancellationToken
                )
                .ConfigureAwait(false);
            return null;
        }
        catch (BarnabasException error)
        {
            // A client that was disposed needs no broker.
            return client.DisposedFailure is null ? error : null;
        }
    }
}

/// <summary>A registered producer or consumer, which the container creates on first use. Immutable.</summary>
internal sealed record RegisteredClient(Func<IServiceProvider, ClientCore> Resolve);
