using System.Text.Json;
using Barnabas.Client;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying.Config;
using Barnabas.Connect.Copying.Groups;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Copying.State;
using Barnabas.Connect.Copying.Topics;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying;

/// <summary>One instance of a mirror. It stands by until it is elected, then copies each record exactly once. Thread-safe.</summary>
internal sealed class MirrorPipeline : IConnector
{
    private readonly Lock _lock = new();
    private readonly InstanceRunner _runner;

    // The last message about each topic. Owned by the loop of the current session.
    private readonly Dictionary<string, string> _topicMessages = [];
    private volatile CopyStatus _status;

    public MirrorPipeline(MirrorSettings settings, ConnectLog log, MirrorLimits? limits = null)
    {
        Settings = settings;
        Log = log;
        Limits = limits ?? new MirrorLimits();
        Source = new KafkaClients(ConnectorKind.Mirror, settings.Name, settings.Source, log);
        Target = new KafkaClients(ConnectorKind.Mirror, settings.Name, settings.Target, log);
        _status = new CopyStatus
        {
            Instance = InstanceRunner.InstanceName,
            Source = settings.Source["bootstrap.servers"],
            Patterns = settings.Topics.Included,
        };
        _runner = new InstanceRunner(Target, this, Limits, log);
    }

    public MirrorSettings Settings { get; }

    public MirrorLimits Limits { get; }

    public ConnectLog Log { get; }

    public KafkaClients Source { get; }

    public KafkaClients Target { get; }

    public CopyStatus Status =>
        _status is var status && status.Phase == MirrorPhase.Mirroring && _runner.IsStalled
            ? status with
            {
                Phase = MirrorPhase.Retrying,
                LastError = "The target does not respond",
                LastErrorMs = WallClock.NowMs,
            }
            : status;

    /// <inheritdoc cref="InstanceRunner.RunAsync"/>
    public Task RunAsync(CancellationToken cancellationToken) => _runner.RunAsync(cancellationToken);

    /// <summary>Changes the status, and returns the result.</summary>
    public CopyStatus Update(Func<CopyStatus, CopyStatus> change)
    {
        lock (_lock)
        {
            return _status = change(_status);
        }
    }

    /// <summary>Logs a message unless it repeats the topic's last one, as it does in each new session. Call it on the loop.</summary>
    public void LogTopic(string topic, Action<string> write, string message)
    {
        if (_topicMessages.GetValueOrDefault(topic) != message)
        {
            write(_topicMessages[topic] = message);
        }
    }

    /// <summary>Forgets the last message about a topic that no longer exists. Call it on the loop.</summary>
    public void ForgetTopic(string topic) => _topicMessages.Remove(topic);

    public void Report(InstancePhase phase, string? error = null) =>
        Update(status =>
            status with
            {
                Phase = phase switch
                {
                    InstancePhase.Starting => MirrorPhase.Starting,
                    InstancePhase.Standby => MirrorPhase.Standby,
                    InstancePhase.Retrying => MirrorPhase.Retrying,
                    InstancePhase.Stopped => MirrorPhase.Stopped,
                    _ => MirrorPhase.Failed,
                },
                Topics = phase == InstancePhase.Standby ? [] : status.Topics,
                LastError = error ?? status.LastError,
                LastErrorMs = error is null ? status.LastErrorMs : WallClock.NowMs,
                Retries = status.Retries + (phase == InstancePhase.Retrying ? 1 : 0),
            }
        );

    byte[] IConnector.SerializeStatus() => JsonSerializer.SerializeToUtf8Bytes(_status, MirrorRecords.Default.CopyStatus);

    /// <summary>Runs sessions. Each starts from the state topic, so an abort, a restart and a takeover run the same code.</summary>
    async Task IConnector.RunActiveAsync(Admin admin, TransactionWriter writer, StateReader state, CancellationToken cancellationToken)
    {
        await using var source = new Admin(Source.Configure(new AdminOptions { CallTimeoutMs = Limits.SourceTimeoutMs }));
        Dictionary<string, Rejection> rejections = [];
        _topicMessages.Clear();
        while (true)
        {
            var stored = new CopyState(await state.ReadAllAsync(admin, cancellationToken));
            Update(status => status with { GroupsSyncedMs = stored.ReadStatus()?.GroupsSyncedMs });
            try
            {
                await using var session = new MirrorSession(this, writer, stored, rejections)
                {
                    IsCompactedAsync = async topic =>
                        await TopicLookup.FindAsync(source, topic.Name, cancellationToken).At(ClusterCalls.Source) is { IsCompacted: true }
                        && await TopicLookup.FindAsync(admin, topic.Target, cancellationToken).At(ClusterCalls.Target)
                            is { IsCompacted: true },
                };
                await session.RunAsync(
                    [
                        new TopicDiscovery(this, session, source, admin, state, stored.ReadIdentity()).RunAsync,
                        new GroupSync(this, session, source, admin, stored.ReadGroups()).RunAsync,
                    ],
                    cancellationToken
                );
            }
            catch (TargetTopicException failure)
            {
                await writer.AbortAsync();
                if (
                    failure.Oversized is var (target, bytes)
                    && await new TargetTopics(admin, Settings.ReplicationFactor).TryRaiseSizeLimitAsync(target, bytes, cancellationToken)
                        is { } limit
                )
                {
                    Log.Warning($"Raised max.message.bytes of the target topic {target} to {limit}, for a record of its source.");
                }
                else if (failure.Rejection is { } rejection)
                {
                    rejections[failure.Topic] = rejection;
                }
            }
        }
    }
}
