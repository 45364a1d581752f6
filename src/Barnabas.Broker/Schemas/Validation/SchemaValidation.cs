using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol;
using Barnabas.Protocol.Records.Validation;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Broker.Schemas.Validation;

/// <summary>The schemas against which records are validated. Immutable.</summary>
/// <param name="State">The last state that was read.</param>
/// <param name="Number">Changes with the state, so that an index can detect a change without keeping the state in memory.</param>
/// <param name="TimeMs">The monotonic time of the last attempt to read the state. It spares each record a read of the clock.</param>
/// <param name="IsRecent">Whether the broker has recently tried to read the state.</param>
/// <param name="Problem">Why the last attempt has failed, or null.</param>
internal sealed record ValidationView(SchemaState State, long Number, long TimeMs, bool IsRecent, string? Problem);

/// <summary>
/// Creates the policies of topics with schema validation, and keeps their view of the registry recent while producers write to them.
/// Owned by a background loop; any thread may call it.
/// </summary>
internal sealed class SchemaValidation(BrokerContext broker, BrokerSchemas schemas, ContainedFailures failures) : BrokerFeature
{
    private const string Subject = "validating records";
    private const int RefreshIntervalMs = 2_000,
        MaxIdleUs = 60_000_000;

    private readonly Loop _loop = new("schema-validation", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);
    private readonly Lock _lock = new();
    private readonly HashSet<Action<ErrorCode>> _waiting = new(ReferenceEqualityComparer.Instance);
    private volatile ValidationView? _view;
    private volatile bool _isUsed;
    private bool _isStopped;
    private LoopTimer? _timer;
    private long _usedUs;

    /// <summary>Validates payloads. It is null in a process without the parsers of schemas.</summary>
    public IPayloadValidator? Payloads
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The current view, or null before the first catch-up.</summary>
    public ValidationView? View => _view;

    /// <summary>Returns the <see cref="View"/>, and keeps it recent for another minute.</summary>
    public ValidationView? UseView()
    {
        // An unconditional write would move the cache line between the I/O threads.
        if (!_isUsed)
        {
            _isUsed = true;
        }

        return _view;
    }

    /// <summary>Returns a topic's record policy, which includes the policy that it has without schema validation.</summary>
    public RecordPolicy? CreatePolicy(MetadataImage image, string topic, RecordPolicy? other)
    {
        if (topic == StateTopics.Schemas)
        {
            return UnenforcedPolicies.ProtectsSchemas(image) ? RegistryRecordPolicy.Instance : other;
        }

        var (keys, values) = (IsSet(ValidationKeys.Key), IsSet(ValidationKeys.Value));
        if (!(keys || values) || TopicNames.HoldsBrokerState(topic))
        {
            return other;
        }

        var (target, checksPayloads) = (image.Configs.FindScheduleTarget(topic), IsSet(ValidationKeys.Payload));
        return new SchemaPolicy(
            this,
            CreateRule(keys, isKey: true),
            CreateRule(values, isKey: false),
            other,
            isSchedule: target is not null
        );

        SubjectRule? CreateRule(bool isValidated, bool isKey) => isValidated ? new(this, target ?? topic, isKey, checksPayloads) : null;

        bool IsSet(string key) => ValidatedTopics.Applies(image, topic, key);
    }

    /// <summary>Tries to read all schemas that are registered now. A failure is in the view, because known schemas remain valid.</summary>
    public void CatchUp(Action<ErrorCode> done)
    {
        if (!Post(() => Refresh(done)))
        {
            done(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <inheritdoc/>
    public override void Stop()
    {
        lock (_lock)
        {
            Post(() =>
            {
                _timer?.Cancel();
                foreach (var done in _waiting)
                {
                    done(ErrorCode.NotLeaderOrFollower);
                }
            });
            _isStopped = true;
        }
    }

    private void Refresh(Action<ErrorCode>? done)
    {
        if (done is not null)
        {
            _waiting.Add(done);
        }

        schemas.CatchUp(problem =>
        {
            var state = schemas.Current.State;
            Post(() =>
            {
                Publish(state, problem);
                if (done is not null && _waiting.Remove(done))
                {
                    done(ErrorCode.None);
                }
            });
        });
    }

    private void Publish(SchemaState state, string? problem)
    {
        var before = _view;
        _view = new(
            state,
            (before?.Number ?? 0) + (ReferenceEquals(state, before?.State) ? 0 : 1),
            _loop.NowUs / 1000,
            IsRecent: true,
            problem
        );
        if (problem is not null)
        {
            failures.Track(FailureKind.Schemas, Subject, $"only the schemas that this broker knows are accepted, because it {problem}");
        }
        else if (before?.Problem is not null)
        {
            failures.Resolve(FailureKind.Schemas, Subject);
        }

        (_timer ??= new(_loop, OnInterval)).Set(RefreshIntervalMs);
    }

    // Without these reads, a schema that was deleted through another broker would stay valid.
    private void OnInterval()
    {
        _usedUs = _isUsed ? _loop.NowUs : _usedUs;
        _isUsed = false;
        if (_loop.NowUs - _usedUs < MaxIdleUs)
        {
            Refresh(null);
            return;
        }

        _view = _view! with { IsRecent = false, Problem = null };
        failures.Resolve(FailureKind.Schemas, Subject);
    }

    private bool Post(Action action)
    {
        lock (_lock)
        {
            if (!_isStopped)
            {
                _loop.Post(new ActionTask(action));
            }

            return !_isStopped;
        }
    }
}
