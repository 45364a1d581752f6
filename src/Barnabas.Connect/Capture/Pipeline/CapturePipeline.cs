using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>One instance of a capture. It stands by until it is elected, then publishes each change exactly once. Thread-safe.</summary>
internal sealed class CapturePipeline(CaptureSettings settings, ISource source, IChangeEncoder encoder, ConnectLog log) : IConnector
{
    private readonly KafkaClients _clients = new(ConnectorKind.Capture, settings.Name, settings.Kafka, log);
    private readonly StatusBoard _status = new();
    private volatile InstanceRunner? _runner;

    public PipelineLimits Limits { get; init; } = new();

    public CaptureStatus Status =>
        _status.Current is var status && status.Phase is CapturePhase.Streaming or CapturePhase.Snapshot && _runner is { IsStalled: true }
            ? status with
            {
                Phase = CapturePhase.Retrying,
                LastError = "Kafka does not respond",
                LastErrorMs = WallClock.NowMs,
            }
            : status;

    /// <inheritdoc cref="InstanceRunner.RunAsync"/>
    public Task RunAsync(CancellationToken cancellationToken) =>
        (_runner = new InstanceRunner(_clients, this, Limits, log)).RunAsync(cancellationToken);

    void IConnector.Report(InstancePhase phase, string? error)
    {
        var reported = phase switch
        {
            InstancePhase.Starting => CapturePhase.Starting,
            InstancePhase.Standby => CapturePhase.Standby,
            InstancePhase.Retrying => CapturePhase.Retrying,
            InstancePhase.Stopped => CapturePhase.Stopped,
            _ => CapturePhase.Failed,
        };
        if (error is null)
        {
            _status.SetPhase(reported);
        }
        else
        {
            _status.SetError(reported, error);
        }
    }

    byte[] IConnector.SerializeStatus() => StateRecords.Write(_status.Current);

    Task IConnector.RunActiveAsync(Admin admin, TransactionWriter writer, StateReader state, CancellationToken cancellationToken) =>
        new Activation
        {
            Settings = settings,
            Source = source,
            Encoder = encoder,
            Limits = Limits,
            Log = log,
            Status = _status,
            Admin = admin,
            Clients = _clients,
            Topics = new TopicCatalog(admin, _clients),
            Writer = writer,
            State = state,
        }.RunAsync(cancellationToken);
}
