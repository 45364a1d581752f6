using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Conformance.Shares;

using Change = Action<ConsumerGroupHeartbeatRequest>;

/// <summary>Sends a fixed sequence of heartbeats to consumer groups, and describes the group after each. Owned by its test.</summary>
internal sealed class ConsumerGroupScript(WireClient connection, Transcript transcript)
{
    private const string Left = "left",
        Right = "right";
    private const int TimeoutMs = 3_600_000;

    private readonly Dictionary<string, int> _epochs = [];
    private string _group = "";

    public void Run()
    {
        transcript.Topics[Left] = CreateTopic(connection, Left);
        transcript.Topics[Right] = CreateTopic(connection, Right);
        Fields();
        Handover();
        StaticMember();
        StaticClassicMember();
        AssignmentInterval();
    }

    private static Change Subscribing(params List<string> topics) => request => request.SubscribedTopicNames = topics;

    private void Fields()
    {
        _group = "fields";
        Join("invalid pattern in a join", "a", request => request.SubscribedTopicRegex = "(");
        Join("join", "a", Subscribing(Left, "late"));
        Beat("no fields", "a");
        Beat("reordered and repeated topics", "a", Subscribing("late", Left, Left));
        Beat("all fields but the timeout", "a", Subscribing(Left, "late") + Owning(Left));
        Beat("all fields", "a", Subscribing(Left, "late") + Owning(Left) + (request => request.RebalanceTimeoutMs = TimeoutMs - 1));
        Beat("rack", "a", request => request.RackId = "r");
        Beat("invalid pattern with other changes", "a", Subscribing(Right) + (request => request.SubscribedTopicRegex = "("));
        Beat("invalid pattern and epoch", "a", request => (request.SubscribedTopicRegex, request.MemberEpoch) = ("(", 99));
        Beat("another absent topic", "a", Subscribing(Left, "late", "absent"));
        Join("rejoin", "a", Subscribing(Left, "late", "absent"));
        transcript.Topics["late"] = CreateTopic(connection, "late");
        var poll = new ConsumerGroupHeartbeatRequest
        {
            GroupId = _group,
            MemberId = "a",
            MemberEpoch = _epochs["a"],
        };
        Record("created topic", "a", Polling.Retry(() => Send(poll), response => response.Assignment is null));
        Join("join without topics", "b", Subscribing());
        Beat("assignor that is the default", "a", request => request.ServerAssignor = "uniform");
        Beat("assignor that changes the group's choice", "a", request => request.ServerAssignor = "range");
        Beat("assignor that the group already uses", "b", request => request.ServerAssignor = "range");
        Join("assignor of a minority", "c", Subscribing() + (request => request.ServerAssignor = "uniform"));
        Beat("assignor of a new majority", "b", request => request.ServerAssignor = "uniform");
    }

    private void Handover()
    {
        _group = "handover";
        Join("join", "a", Subscribing(Left, Right));
        Beat("smaller subscription", "a", Subscribing(Left));
        Join("second member", "b", Subscribing(Right));
        Beat("no report", "a");
        Beat("still owned", "a", Owning(Left, Right));
        Beat("not released", "b");
        Beat("revoked", "a", Owning(Left));
        Beat("released", "b");
        Beat("unsubscribed", "a", Subscribing());
        Beat("revoked and subscribed again", "a", Subscribing(Left) + Owning());
        Beat("unsubscribed and revoked together", "b", Subscribing() + Owning());
    }

    private void StaticMember()
    {
        _group = "instances";
        Change instance = request => request.InstanceId = "i";
        Join("join", "a", instance + Subscribing(Left));
        Beat("leave", "a", instance + (request => request.MemberEpoch = -2));
        Join("return", "b", instance + Subscribing(Left));
        Beat("second leave", "b", instance + (request => request.MemberEpoch = -2));
        Join("return with another subscription", "c", instance + Subscribing(Right));
        Join("second member", "x", Subscribing());
        Join("third member", "y", Subscribing());
        Join("full group", "z", Subscribing());
        Join("instance ID in use in a full group", "d", instance + Subscribing(Right));
        Beat("third leave", "c", instance + (request => request.MemberEpoch = -2));
        Join("return to a full group", "d", instance + Subscribing(Right));
    }

    private void StaticClassicMember()
    {
        _group = "restart";
        var subscription = new ConsumerProtocolSubscription { Topics = [Left] };
        var join = new JoinGroupRequest
        {
            GroupId = _group,
            GroupInstanceId = "i",
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = TimeoutMs,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = [0, 0, .. MessageCodec.Encode(subscription, 0)] }],
        };
        var member = connection.Call<JoinGroupResponse>(join, 9).MemberId;
        var assignment = new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = Left, Partitions = [0] }] };
        var sync = new SyncGroupRequest
        {
            GroupId = _group,
            MemberId = member,
            GroupInstanceId = "i",
            GenerationId = 1,
            Assignments = [new() { MemberId = member, Assignment = [0, 0, .. MessageCodec.Encode(assignment, 0)] }],
        };
        transcript.Record($"{_group}: classic assignment", connection.Call<SyncGroupResponse>(sync, 3), 3);
        Join("return with the consumer protocol", "a", Subscribing(Left) + (request => request.InstanceId = "i"));
    }

    private void AssignmentInterval()
    {
        _group = "interval";
        Configure(connection, _group, ("consumer.assignment.interval.ms", $"{TimeoutMs}"));
        Join("first assignment", "a", Subscribing(Left, Right));
        Join("second member", "b", Subscribing(Right));
        Beat("smaller subscription", "a", Subscribing(Left));
        Beat("revoked", "a", Owning(Left));
        Beat("the target is unchanged", "b");
    }

    private Change Owning(params string[] topics) =>
        request =>
        {
            request.TopicPartitions = [];
            Array.ForEach(topics, name => request.TopicPartitions.Add(new() { TopicId = transcript.Topics[name], Partitions = [0] }));
        };

    private void Join(string step, string member, Change change) =>
        Beat(step, member, change + Owning() + (request => (request.MemberEpoch, request.RebalanceTimeoutMs) = (0, TimeoutMs)));

    private void Beat(string step, string member, Change? change = null)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = _group,
            MemberId = member,
            MemberEpoch = _epochs.GetValueOrDefault(member),
        };
        change?.Invoke(request);
        Record(step, member, Send(request));
    }

    private ConsumerGroupHeartbeatResponse Send(ConsumerGroupHeartbeatRequest request) =>
        connection.Call<ConsumerGroupHeartbeatResponse>(request, 1);

    private void Record(string step, string member, ConsumerGroupHeartbeatResponse response)
    {
        if (transcript.Record($"{_group}: {step}", response, 1).MemberEpoch > 0)
        {
            _epochs[member] = response.MemberEpoch;
        }

        var describe = new ConsumerGroupDescribeRequest { GroupIds = [_group] };
        transcript.Record($"{_group}: description after {step}", connection.Call<ConsumerGroupDescribeResponse>(describe, 1), 1);
    }
}
