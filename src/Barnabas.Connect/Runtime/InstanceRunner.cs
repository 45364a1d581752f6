using Barnabas.Client;

namespace Barnabas.Connect.Runtime;

/// <summary>Stands by until this instance is elected, fences its predecessor, and runs a connector. Thread-safe.</summary>
internal sealed class InstanceRunner(KafkaClients clients, IConnector connector, InstanceLimits limits, ConnectLog log)
{
    private volatile TransactionWriter? _writer;
    private bool _hasSeenStateTopic;

    /// <summary>The host name and process ID of this instance.</summary>
    public static string InstanceName { get; } = $"{Environment.MachineName}:{Environment.ProcessId}";

    /// <summary>Whether a write has waited so long that the status should report an outage.</summary>
    public bool IsStalled => _writer?.WaitingMs > limits.StallMs;

    /// <summary>Runs until it is cancelled. It then commits the finished work, leaves the group and returns.</summary>
    /// <exception cref="ConnectException">An operator is needed.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var retry = new RetryDelay(clients.Kind, limits, error => connector.Report(InstancePhase.Retrying, error), log);
        await using var admin = clients.CreateAdmin();
        try
        {
            while (true)
            {
                try
                {
                    await RunMembershipAsync(admin, cancellationToken);
                }
                catch (BarnabasException failure) when (!cancellationToken.IsCancellationRequested)
                {
                    if (KafkaErrors.GetRemedy(failure, clients) is { } remedy)
                    {
                        throw new ConnectException(
                            $"Kafka rejected the {clients.Kind.Noun}: {failure.Message.TrimEnd('.')}. {remedy}",
                            failure
                        );
                    }

                    retry.Report(
                        KafkaErrors.IsFenced(failure)
                            ? "Another instance has fenced this one, or a transaction timed out"
                            : $"Cannot write to Kafka: {failure.Message}"
                    );
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    retry.Report($"This instance lost its assignment in the group {clients.GroupId}");
                }

                await retry.WaitAsync(cancellationToken);
            }
        }
        catch (Exception stopped)
            when (cancellationToken.IsCancellationRequested && stopped is OperationCanceledException or BarnabasException)
        {
            connector.Report(InstancePhase.Stopped);
        }
        catch (Exception failure)
        {
            connector.Report(InstancePhase.Failed, failure.Message);
            throw;
        }
    }

    /// <summary>
    /// Every failure of Kafka ends the membership. A fenced instance therefore initializes its producer again only after a new
    /// assignment, and a commit in doubt is resolved by reading the state topic.
    /// </summary>
    private async Task RunMembershipAsync(Admin admin, CancellationToken cancellationToken)
    {
        await ThrowIfRemovedAsync(admin, cancellationToken);
        var topicId = await StateTopic.EnsureAsync(admin, clients, cancellationToken);
        await using var watch = new StateTopicWatch(admin, clients, topicId, limits);
        _hasSeenStateTopic = true;
        await using var election = new Election(clients);
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(election.Lost, watch.Changed);
        using var standing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, watch.Changed);
        await election.WaitAsync(OnStandby, standing.Token);
        connector.Report(InstancePhase.Starting);

        // A shutdown stops the source immediately, but leaves Kafka some time for the last commit.
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lost.Token);
        using var abandoning = CancellationTokenSource.CreateLinkedTokenSource(lost.Token);
        await using var grace = cancellationToken.Register(() => abandoning.CancelAfter(limits.ShutdownMs));
        await using var writer = _writer = await TransactionWriter.StartAsync(clients, abandoning.Token);
        await using var state = new StateReader(clients);
        try
        {
            await connector.RunActiveAsync(admin, writer, state, stopping.Token);
        }
        catch (Exception ending) when (ending is not BarnabasException && !writer.IsBroken && !lost.IsCancellationRequested)
        {
            if (ending is OperationCanceledException)
            {
                connector.Report(InstancePhase.Stopped);
            }
            else
            {
                connector.Report(InstancePhase.Failed, ending.Message);
            }

            // The reason for the stop matters more than a failure to store it.
            abandoning.CancelAfter(limits.ShutdownMs);
            await writer.StoreStatusAsync(connector.SerializeStatus()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    // Creating the topic again would revive what the operator has removed, without its positions.
    private async Task ThrowIfRemovedAsync(Admin admin, CancellationToken cancellationToken)
    {
        if (
            _hasSeenStateTopic
            && clients.Kind.EndsWithStateTopic
            && await TopicLookup.FindAsync(admin, clients.StateTopic, cancellationToken) is null
        )
        {
            throw new ConnectException(
                $"The state topic {clients.StateTopic} was deleted, which removes the {clients.Kind.Noun}. "
                    + $"If that was not intended, start {clients.Kind.StartOver}."
            );
        }
    }

    private void OnStandby()
    {
        connector.Report(InstancePhase.Standby);
        log.Information($"Another instance of {clients.Name} is active. This instance stands by.");
    }
}
