using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.Kafka;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>One instance of a capture. It stands by until it is elected, then publishes each change exactly once. Thread-safe.</summary>
internal sealed class CapturePipeline(CaptureSettings settings, ISource source, IChangeEncoder encoder, CaptureLog log)
{
    private readonly KafkaClients _clients = new(settings, log);
    private readonly StatusBoard _status = new();
    private volatile TransactionWriter? _writer;

    public PipelineLimits Limits { get; init; } = new();

    public CaptureStatus Status => _status.Current is var status && status.Phase is CapturePhase.Streaming or CapturePhase.Snapshot
        && _writer?.WaitingMs > Limits.StallMs
            ? status with { Phase = CapturePhase.Retrying, LastError = "Kafka does not respond", LastErrorMs = StatusBoard.NowMs }
            : status;

    /// <summary>Runs until it is cancelled. It then commits the finished work, leaves the group and returns.</summary>
    /// <exception cref="CaptureException">The capture needs an operator.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var retry = new RetryDelay(Limits, _status, log);
        await using var admin = _clients.CreateAdmin();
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
                    if (KafkaErrors.GetRemedy(failure, _clients) is { } remedy)
                    {
                        throw new CaptureException($"Kafka rejected the capture: {failure.Message.TrimEnd('.')}. {remedy}", failure);
                    }

                    retry.Report(KafkaErrors.IsFenced(failure)
                        ? "Another instance has fenced this one, or a transaction timed out"
                        : $"Cannot write to Kafka: {failure.Message}");
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    retry.Report($"This instance lost its assignment in the group {_clients.GroupId}");
                }

                await retry.WaitAsync(cancellationToken);
            }
        }
        catch (Exception stopped)
            when (cancellationToken.IsCancellationRequested && stopped is OperationCanceledException or BarnabasException)
        {
            _status.SetPhase(CapturePhase.Stopped);
        }
        catch (Exception failure)
        {
            _status.SetError(CapturePhase.Failed, failure.Message);
            throw;
        }
    }

    /// <summary>
    /// Every failure of Kafka ends the membership. A fenced instance therefore initializes its producer again only after a new
    /// assignment, and a commit in doubt is resolved by reading the state topic.
    /// </summary>
    private async Task RunMembershipAsync(Admin admin, CancellationToken cancellationToken)
    {
        var topics = new TopicCatalog(admin, _clients);
        await topics.EnsureStateTopicAsync(cancellationToken);
        await using var election = new Election(_clients);
        await election.WaitAsync(OnStandby, cancellationToken);
        _status.SetPhase(CapturePhase.Starting);

        // A shutdown stops the source immediately, but leaves Kafka some time for the last commit.
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, election.Lost);
        using var abandoning = CancellationTokenSource.CreateLinkedTokenSource(election.Lost);
        await using var grace = cancellationToken.Register(() => abandoning.CancelAfter(Limits.ShutdownMs));
        await using var writer = _writer = await TransactionWriter.StartAsync(_clients, abandoning.Token);
        await using var state = new StateReader(_clients);
        var activation = new Activation
        {
            Settings = settings, Source = source, Encoder = encoder, Limits = Limits, Log = log, Status = _status, Admin = admin,
            Topics = topics, Writer = writer, State = state,
        };
        try
        {
            await activation.RunAsync(stopping.Token);
        }
        catch (Exception ending) when (ending is not BarnabasException && !writer.IsBroken && !election.Lost.IsCancellationRequested)
        {
            if (ending is OperationCanceledException)
            {
                _status.SetPhase(CapturePhase.Stopped);
            }
            else
            {
                _status.SetError(CapturePhase.Failed, ending.Message);
            }

            // The reason for the stop matters more than a failure to store it.
            abandoning.CancelAfter(Limits.ShutdownMs);
            await activation.StoreStatusAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private void OnStandby()
    {
        if (Status.Phase != CapturePhase.Standby)
        {
            _status.SetPhase(CapturePhase.Standby);
            log.Information($"Another instance of {settings.Name} is active. This instance stands by.");
        }
    }
}
