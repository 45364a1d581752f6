using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Schemas;

/// <summary>
/// The broker's access to <c>_schemas</c>. An append succeeds only at the offset up to which its caller has read, so all brokers can decide
/// without an election. Thread-safe. Callbacks run on any thread, and may never run once the broker stops.
/// </summary>
internal sealed class BrokerSchemas : BrokerFeature
{
    /// <summary>The result of an append whose snapshot is outdated. Nothing was written.</summary>
    public const ErrorCode Outdated = ErrorCode.OffsetOutOfRange;

    private const int TimeoutMs = 5_000;

    private readonly BrokerContext _broker;
    private readonly Lazy<(BrokerSchemasDependencies Dependencies, Loop Loop, SchemaReplay Replay)> _parts;
    private readonly Lock _lock = new();
    private volatile bool _isStopped;

    public BrokerSchemas(BrokerContext broker, long memoryBytes, Func<BrokerSchemasDependencies> createDependencies)
    {
        (_broker, MemoryBytes) = (broker, memoryBytes);
        _parts = new(() =>
        {
            var dependencies = createDependencies();
            var loop = new Loop("schemas", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);
            return (dependencies, loop, new(broker, dependencies, maxStateBytes: memoryBytes / 5, loop, Post));
        });
    }

    /// <inheritdoc cref="SchemaReplay.Current"/>
    public SchemaSnapshot Current => _parts.Value.Replay.Current;

    /// <summary>The source according to this broker's metadata, which may be later than that of <see cref="Current"/>.</summary>
    public SchemaSource? Source => SchemaSource.Find(_broker.Metadata.Image);

    /// <summary>This broker's current metadata.</summary>
    public MetadataImage Image => _broker.Metadata.Image;

    /// <summary>The port on which this broker serves the registry, or 0.</summary>
    public int RegistryPort { get; set; }

    /// <summary>Reads the highest ID in a backup of the topic, if the broker keeps one. The callback gets null after a failure.</summary>
    public Action<Action<int?>> ReadBackupId { get; set; } = done => done(0);

    /// <summary>The memory of the process.</summary>
    public long MemoryBytes { get; }

    /// <summary>Empty unless local records may have the IDs of another registry. The text changes when there may be further ones.</summary>
    public string ForeignIds =>
        _broker.Metadata.Image.Configs.Find(ConfigResource.ClusterDefault, StateTopics.ForeignSchemasKey)
        + string.Concat(MirrorTopics.Select(topic => $"/{topic.SourceClusterId}").Distinct().Order(StringComparer.Ordinal));

    private IEnumerable<MirrorTopicSettings> MirrorTopics =>
        _broker.Metadata.Image.Configs.GetMirrorTopics().Select(topic => topic.Settings);

    private BrokerSchemasDependencies Dependencies => _parts.Value.Dependencies;

    /// <summary>
    /// Returns the mirror that keeps the topic read-only, or that will create it, as during a resync. Otherwise, returns null.
    /// </summary>
    public string? FindMirror()
    {
        if (Source is { } source)
        {
            return source.Mirror is { IsReadOnly: true } copy ? copy.Mirror : null;
        }

        return MirrorConfig
            .ReadAll(_broker.Live.Broker)
            .FirstOrDefault(mirror =>
                mirror.CreateMatcher(MirrorKeys.Topics)(StateTopics.Schemas)
                && !mirror.CreateMatcher(MirrorKeys.Exclude)(StateTopics.Schemas)
                && !IsPromoted(mirror.Name)
            )
            ?.Name;

        bool IsPromoted(string mirror) =>
            MirrorTopics.Where(topic => topic.Mirror == mirror).Select(topic => topic.IsReadOnly).Distinct().ToList() is [false];
    }

    /// <summary>Brings everything that is committed now into <see cref="Current"/>. The callback receives null, or the problem.</summary>
    public void CatchUp(Action<string?> done) => Post(() => _parts.Value.Replay.CatchUp(done));

    /// <summary>
    /// Commits records atomically, directly after a snapshot. The first calls only prepare the topic, and return <see cref="Outdated"/>.
    /// INVALID_CONFIG means that the topic is not compacted, and UNSUPPORTED_VERSION that its leader lacks the conditional append.
    /// </summary>
    public void Append(SchemaSnapshot snapshot, IEnumerable<SchemaRecord> records, Action<ErrorCode> done) =>
        Post(() =>
        {
            var image = _broker.Metadata.Image;
            if (image.Topics.Find(StateTopics.Schemas) is not { } topic)
            {
                Dependencies.AutoTopics.Create(StateTopics.Schemas, error =>
                    done(error is ErrorCode.None or ErrorCode.TopicAlreadyExists ? Outdated : error)
                );
            }
            else if (snapshot.Source is not { } source || source != SchemaSource.Find(image))
            {
                done(Outdated);
            }
            else if (_broker.Live.GetLogConfig(image, topic.Name).Cleanup.HasFlag(CleanupPolicy.Delete))
            {
                done(ErrorCode.InvalidConfig);
            }
            else
            {
                var request = new AppendSchemasRequest
                {
                    TopicId = source.TopicId,
                    LeaderEpoch = source.LeaderEpoch,
                    BaseOffset = snapshot.EndOffset,
                    Entries = [.. records.Select(record => new AppendSchemasRequest.Entry { Key = record.Key, Value = record.Value })],
                };
                var leader = topic.Partitions[0].Leader;
                if (source.Settings.Find(StateTopics.SchemasProtectionKey) is null)
                {
                    Protect(onSuccess: () => done(Outdated), onFailure: () => Send(leader, request, done));
                }
                else
                {
                    Send(leader, request, done);
                }
            }
        });

    /// <summary>Serves an append as the leader.</summary>
    public void AppendLocally(AppendSchemasRequest request, Action<ErrorCode> done)
    {
        if (request.Entries is [])
        {
            done(ErrorCode.InvalidRequest);
        }
        else if (_broker.Replicas.Table.Find(request.TopicId, 0) is { Partition.Topic: StateTopics.Schemas } replica)
        {
            var batch = SchemaRecord.CreateBatch(
                request.Entries.Select(entry => new SchemaRecord(entry.Key, entry.Value)),
                _broker.Clock.WallMs
            );
            Dependencies.Producer.WriteLocally(replica, batch, done, new(request.LeaderEpoch, request.BaseOffset));
        }
        else
        {
            done(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <inheritdoc/>
    public override void Stop()
    {
        lock (_lock)
        {
            _isStopped = true;
        }

        if (_parts.IsValueCreated)
        {
            _parts.Value.Loop.Post(
                new ActionTask(() =>
                {
                    _parts.Value.Replay.Stop();
                    Dependencies.Readers.Close();
                    Dependencies.Writers.Close();
                })
            );
        }
    }

    private void Send(int leader, AppendSchemasRequest request, Action<ErrorCode> done)
    {
        if (leader == _broker.Config.NodeId)
        {
            AppendLocally(request, done);
            return;
        }

        Dependencies.Writers.Call<AppendSchemasResponse>(leader, request, TimeoutMs, (response, failure) =>
            done(response?.ErrorCode ?? (failure == PeerFailure.Unsupported ? ErrorCode.UnsupportedVersion : ErrorCode.NetworkException))
        );
    }

    // The controllers of Kafka and of earlier releases reject the key, which must not prevent writes. The next write tries again.
    private void Protect(Action onSuccess, Action onFailure)
    {
        var request = UnenforcedPolicies.CreateProtection(StateTopics.Schemas, validateOnly: false);
        Dependencies.Controller.Send<IncrementalAlterConfigsResponse>(
            request,
            IncrementalAlterConfigsRequest.HighestVersion,
            TimeoutMs,
            (failure, response) =>
            {
                var error = response?.Responses is [var result] ? result.ErrorCode : failure;
                if (error is not (ErrorCode.None or ErrorCode.InvalidConfig))
                {
                    var problem = new IOException($"the request to the controller failed with {error.ProtocolName()}");
                    Dependencies.Failures.Report(FailureKind.Schemas, $"setting {StateTopics.SchemasProtectionKey}", problem);
                }

                Post(error == ErrorCode.None ? onSuccess : onFailure);
            }
        );
    }

    // An HTTP request can outlive the broker's threads.
    private void Post(Action action)
    {
        lock (_lock)
        {
            if (!_isStopped)
            {
                _parts.Value.Loop.Post(new ActionTask(() => (_isStopped ? null : action)?.Invoke()));
            }
        }
    }
}
