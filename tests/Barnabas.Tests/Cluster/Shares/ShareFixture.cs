using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Cluster.LogManagement;
using Records = Barnabas.Tests.Cluster.Metadata.Records;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>
/// A share partition and its real share coordinator, on real logs and a manual clock. The test can hold, fail or reorder the requests
/// between the two. Owned by its test.
/// </summary>
internal sealed class ShareFixture : IDisposable
{
    public const string Group = "g";
    public const int LockMs = 30_000;

    private readonly ImageBuilder _builder = new();
    private readonly Dictionary<string, int> _epochs = [];
    private readonly PartitionStateMachine<ShareCoordinator, ShareStateRecord> _coordinator;
    private MetadataImage _image = MetadataImage.Empty;

    /// <summary>Creates a topic with one batch of this many records, and initializes the group's state.</summary>
    public ShareFixture(
        int records = 4,
        long startOffset = 0,
        ShareCoordinatorConfig? config = null,
        int maxSessions = 100,
        int segmentBytes = 500
    )
    {
        var segments = $"internal.segment.bytes={segmentBytes}";
        Topic = Logs.Add("t", "cleanup.policy=compact,delete", "retention.ms=-1", "max.message.bytes=4000000", segments);
        StateLog = Logs.Add("state", "cleanup.policy=delete", segments);
        Key = new SharePartitionKey(Group, Topic.TopicId, 0);
        Publish(Records.Topic("t", Topic.TopicId), Records.Partition(Topic.TopicId, 0));
        var coordinator = new ShareCoordinator(config ?? new ShareCoordinatorConfig(), StateLog.Shard.Loop, () => _image);
        _coordinator = new PartitionStateMachine<ShareCoordinator, ShareStateRecord>(
            StateLog,
            coordinator,
            new ShareStateCodec(),
            new StateMachineErrors(ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress, ErrorCode.CoordinatorNotAvailable),
            new Loop("loading", Host, Host),
            Assert.Fail
        );
        coordinator.Trimmer = new ShareStateTrimmer(StateLog, _coordinator.Host);
        Logs.OnShard(() => StateLog.Attach(_coordinator));
        Shard = new ShareShard(new Loop("shares", Host, Host), CreateDependencies(maxSessions), new Randomness(1));
        Call(ShareStateRequest.Initialize(Key, stateEpoch: 1, startOffset));
        Append(records);
    }

    public CleanerFixture Logs { get; } = new();

    public PumpHost Host => Logs.Host;

    public Replica Topic { get; }

    public Replica StateLog { get; }

    public SharePartitionKey Key { get; }

    public ShareShard Shard { get; }

    /// <summary>Whether the requests to the coordinator go to <see cref="Held"/> instead.</summary>
    public bool HoldsRequests { get; set; }

    public Queue<(ShareStateRequest Request, Action<ShareStateResult> Done)> Held { get; } = [];

    /// <summary>The dead-letter writes that the test has yet to complete.</summary>
    public Queue<(DeadLetters Letters, Action<long> Done)> Letters { get; } = [];

    public List<string> Reports { get; } = [];

    public bool AllowsUncleanElection { get; set; }

    public bool HasValidSession { get; set; } = true;

    /// <summary>The topic that no member may read, or null.</summary>
    public string? DeniedTopic { get; set; }

    /// <summary>How often a partition was authorized, or searched for records, which checks the broker's session.</summary>
    public int Visits { get; private set; }

    /// <summary>The stored state, as "START: FIRST-LAST STATE#COUNT, ...".</summary>
    public string Stored =>
        _coordinator.Host.StateMachine.Find(Key) is { } state
            ? $"{state.StartOffset}: "
                + $"{string.Join(", ", state.Ranges.Select(r => $"{r.FirstOffset}-{r.LastOffset} {r.State}#{r.DeliveryCount}"))}"
            : "none";

    /// <summary>The lag that a tool computes from the stored state.</summary>
    public long Lag =>
        Call(ShareStateRequest.ReadSummary(Key)) is var state
            ? Topic.View.HighWatermark - state.StartOffset - state.DeliveryCompleteCount
            : -1;

    public void Append(int count)
    {
        if (count > 0)
        {
            Logs.Append(Topic, [.. Enumerable.Range(0, count).Select(i => $"k{Topic.View.LogEndOffset + i}=v")]);
        }
    }

    public void Publish(params MetadataRecord[] records)
    {
        Array.ForEach(records, record => _builder.Apply(record));
        _image = _builder.Build(_image.EndOffset + records.Length, 1, 1);
    }

    public void Configure(string key, string value) => Publish(Records.Config(ConfigKind.Group, Group, key, value));

    public void EnableDeadLetters()
    {
        Configure("errors.deadletterqueue.topic.name", "dlq.t");
        Publish(
            new MetadataRecord(
                FeatureLevelRecord.RecordType,
                0,
                new FeatureLevelRecord { Name = SupportedFeatures.ShareVersion, FeatureLevel = 2 }
            )
        );
    }

    /// <summary>Moves a replica to a later leader epoch.</summary>
    public void ChangeLeader(Replica replica, bool isLeader, int epochs = 2)
    {
        Logs.OnShard(() =>
            replica.UpdateState(
                replica.State with
                {
                    IsLeader = isLeader,
                    LeaderEpoch = replica.State.LeaderEpoch + epochs,
                    PartitionEpoch = replica.State.PartitionEpoch + 1,
                }
            )
        );
        Host.Pump();
    }

    /// <summary>Sends a request straight to the coordinator.</summary>
    public ShareStateResult Call(ShareStateRequest request)
    {
        ShareStateResult? result = null;
        Submit(request, response => result = response);
        Host.Pump();
        return result!;
    }

    public void Submit(ShareStateRequest request, Action<ShareStateResult> done) =>
        StateLog.Shard.Loop.Post(new ActionTask(() => _coordinator.Host.Submit(new ShareStateOperation(request, done), Host.WallMs)));

    /// <summary>Passes the oldest held request on to the coordinator, and holds no more requests.</summary>
    public void Resume()
    {
        var (request, done) = Held.Dequeue();
        HoldsRequests = false;
        Submit(request, done);
        Host.Pump();
    }

    /// <summary>Fails the oldest held request as if the coordinator were down.</summary>
    public void FailHeld()
    {
        Held.Dequeue().Done(new ShareStateResult(ErrorCode.CoordinatorNotAvailable));
        Host.Pump();
    }

    /// <summary>Starts a fetch that waits for an hour, and opens the member's session if necessary.</summary>
    public TestCall Fetch(
        string member,
        int maxRecords = 500,
        bool isExact = false,
        int minBytes = 1,
        int maxWaitMs = 3_600_000,
        (List<(Uuid, int)> Added, List<(Uuid, int)> Forgotten)? changes = null
    ) =>
        Run(
            new TestCall(this, member, NextEpoch(member))
            {
                Budget = new FetchBudget(maxRecords, int.MaxValue, 500, isExact),
                MaxWaitMs = maxWaitMs,
                MinBytes = minBytes,
                Changes = changes ?? ([(Key.TopicId, 0)], []),
            }
        );

    public TestCall Acknowledge(string member, long firstOffset, long lastOffset, AcknowledgeType type) =>
        Acknowledge(member, [new AcknowledgedRange(firstOffset, lastOffset, type)]);

    public TestCall Acknowledge(string member, List<AcknowledgedRange> ranges)
    {
        var call = new TestCall(this, member, NextEpoch(member));
        call.GetPart(Key.TopicId, 0).Acknowledgements = ranges;
        return Run(call);
    }

    /// <summary>Closes the member's connection.</summary>
    public void Disconnect(string member)
    {
        _epochs.Remove(member);
        Shard.Loop.Post(new ActionTask(() => Shard.OnDisconnected(string.Intern(member))));
        Host.Pump();
    }

    public void Dispose() => Logs.Dispose();

    private int NextEpoch(string member) => _epochs[member] = _epochs.GetValueOrDefault(member, -1) + 1;

    private TestCall Run(TestCall call)
    {
        Shard.Loop.Post(call);
        Host.Pump();
        return call;
    }

    private ShareDependencies CreateDependencies(int maxSessions) =>
        new()
        {
            Replicas = Logs.Table,
            Image = () => _image,
            Config = new ShareGroupConfig(),
            GetMaxStateBytes = _ => StateLog.State.Config.MaxMessageBytes,
            AllowsUncleanElection = _ => AllowsUncleanElection,
            SessionSlots = new ShareSessionSlots(maxSessions),
            SendState = (request, done) =>
            {
                if (HoldsRequests)
                {
                    Held.Enqueue((request, done));
                }
                else
                {
                    Submit(request, done);
                }
            },
            WriteDeadLetters = (letters, done) => Letters.Enqueue((letters, done)),
            RunInBackground = new Loop("background", Host, Host).Post,
            Preload = Barnabas.Broker.ColdReading.BackgroundReader.Preload,
            HasValidSession = () =>
            {
                Visits++;
                return HasValidSession;
            },
            Report = Reports.Add,
        };

    /// <summary>A request whose response is kept as text.</summary>
    internal sealed class TestCall(ShareFixture share, string member, int epoch) : ShareCall(share.Shard, Group, $"{member}", epoch)
    {
        /// <summary>The errors and the acquired ranges as "FIRST-LAST#COUNT"; null until the response is sent.</summary>
        public string? Result { get; private set; }

        /// <summary>The topics of the acquired records.</summary>
        public string Topics => string.Join(' ', Parts.Select(part => part.Replica?.Partition.Topic).OfType<string>());

        protected override object Connection => string.Intern(member);

        protected override bool IsCancelled => false;

        protected override bool CanRead(string topic)
        {
            share.Visits++;
            return topic != share.DeniedTopic;
        }

        protected override object? IdentifyPermissions(object? previous) => share.DeniedTopic;

        protected override void Respond()
        {
            Assert.Null(Result);
            var errors = Parts.SelectMany(part => (ErrorCode[])[part.AcknowledgeError.Code, part.FetchError.Code]).Append(Error);
            var acquisitions = Parts.Select(part => part.Acquisition).OfType<Acquisition>().ToList();
            acquisitions.ForEach(acquisition => acquisition.Slices.ForEach(slice => slice.Release()));
            Result = string.Join(
                ' ',
                errors
                    .Where(error => error != ErrorCode.None)
                    .Select(error => $"{error}")
                    .Concat(
                        acquisitions
                            .SelectMany(acquisition => acquisition.Ranges)
                            .Select(r => $"{r.FirstOffset}-{r.LastOffset}#{r.DeliveryCount}")
                    )
            );
        }
    }
}
