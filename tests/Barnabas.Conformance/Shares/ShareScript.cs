using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Conformance.Transactions;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Conformance.Shares;

/// <summary>Sends a fixed sequence of requests to a partition leader and a share coordinator. Owned by its test.</summary>
internal sealed class ShareScript(int port, Transcript transcript) : IDisposable
{
    private static readonly Uuid Unknown = new(7, 7);
    private static readonly Action<ShareFetchRequest> Briefly = request => request.MaxWaitMs = 50;

    private readonly WireClient _admin = new(port);
    private readonly List<ShareSessionClient> _members = [];
    private readonly Dictionary<string, Uuid> _topics = transcript.Topics;

    /// <summary>Runs the steps for a new broker.</summary>
    public void RunFirstPart()
    {
        Sessions();
        AcknowledgementErrors();
        AcquireModes();
        Narrowing();
        LockLimit();
        ReadCommitted();
        OffsetReset();
        LogStart();
        DeadLetters();
        StateApis();
        LeaveStateBehind();
    }

    /// <summary>Continues on the data directory of <see cref="RunFirstPart"/>.</summary>
    public void RunSecondPart()
    {
        // The coordinators load their partitions independently.
        foreach (var group in (string[])["moved", "state", "deleted"])
        {
            Polling.Until(
                () => Summary(group, _topics[group == "moved" ? group : "state"]).Results[0].Partitions[0].ErrorCode == ErrorCode.None,
                group
            );
        }

        Polling.Until(() => GetOffset(_admin, "moved") > 0, "the leader of the topic");
        Record("stored ranges", Read("state", _topics["state"], 9), 0);
        Record("deleted state", Summary("deleted", _topics["state"]), 1);
        Record("moved summary", Summary("moved", _topics["moved"]), 1);
        var member = Open("moved", "c");
        Record("holes and released records", member.Fetch());
        Record("the rest is accepted", member.Acknowledge(null, (0, 1, [Accept]), (4, 9, [Accept])));
    }

    public void Dispose()
    {
        _members.ForEach(member => member.Dispose());
        _admin.Dispose();
    }

    // Kafka may not wake a waiting fetch for released records or a failed load, and first responds without records after a deletion.
    private static ShareFetchResponse Poll(ShareSessionClient member, Action<ShareFetchRequest>? change = null) =>
        Polling.Retry(
            () => member.Fetch(Briefly + change),
            response => FormatAcquired(response) == "" && response.Responses is [] or [{ Partitions: [{ ErrorCode: ErrorCode.None }] }]
        );

    private static Action<ShareFetchRequest> Exactly(int count) => request => (request.MaxRecords, request.ShareAcquireMode) = (count, 1);

    private void Sessions()
    {
        Prepare("sessions", [10], partitions: 2);
        var member = Open("sessions", "a");
        Record("fetch without a session", member.Fetch(request => request.ShareSessionEpoch = 1));
        Record("close without a session", member.Fetch(request => request.ShareSessionEpoch = -1));
        Record("acknowledge with epoch 0", member.Acknowledge(null));
        Record("acknowledge without a session", member.Acknowledge(request => request.ShareSessionEpoch = 1));
        Record("opening fetch with acknowledgements", member.Fetch(null, (0, 0, [Accept])));
        Record("no group", member.Fetch(request => request.GroupId = null));
        Record("no member", member.Fetch(request => request.MemberId = ""));
        Record("long member ID", member.Acknowledge(request => request.MemberId = new string('m', 37)));
        Record("opening fetch", member.Fetch());
        Record("wrong epoch", member.Fetch(request => request.ShareSessionEpoch = 7));
        Record("wrong epoch to acknowledge", member.Acknowledge(request => request.ShareSessionEpoch = 7));
        Record("nothing new", member.Fetch(Briefly));
        Record("renewal with limits", member.Fetch(request => request.IsRenewAck = true, (0, 0, [Renew])));
        Record(
            "renewal",
            member.Fetch(
                request =>
                    (request.IsRenewAck, request.MaxWaitMs, request.MinBytes, request.MaxBytes, request.MaxRecords) = (true, 0, 0, 0, 0),
                (0, 1, [Renew, Accept])
            )
        );
        Record("fetch with acknowledgements", member.Fetch(Briefly, (2, 3, [Accept])));
        Record("closing fetch", member.Fetch(request => request.ShareSessionEpoch = -1, (4, 4, [Reject])));
        var second = Open("sessions", "b", version: 1);
        Record("released by the closed session", Poll(second), 1);
        Record("version 1", second.Acknowledge(null, (0, 0, [Accept])), 1);
        second.Dispose();
        Record("released by the closed connection", Poll(member = Open("sessions", "c")));
        Record("closing acknowledgement", member.Acknowledge(request => request.ShareSessionEpoch = -1, (5, 9, [Accept])));
        Record("unknown topic", Open("sessions", "d").Fetch(request => request.Topics[0].TopicId = Unknown));
        Record("unknown partition", Open("sessions", "e").Fetch(request => request.Topics[0].Partitions[0].PartitionIndex = 5));
        Record("no state", Poll(Open("sessions", "f"), request => request.Topics[0].Partitions[0].PartitionIndex = 1));
        Record("empty session", (member = Open("sessions", "g")).Fetch(request => (request.Topics, request.MaxWaitMs) = ([], 0)));
        Record("acknowledge for an unknown topic", member.Acknowledge(request => request.Topics[0].TopicId = Unknown, (0, 0, [Accept])));
        Record(
            "acknowledge for an unknown partition",
            member.Acknowledge(request => request.Topics[0].Partitions[0].PartitionIndex = 5, (0, 0, [Accept]))
        );
    }

    private void AcknowledgementErrors()
    {
        Prepare("errors", [10, 10], ("share.renew.acknowledge.enable", "false"));
        var (a, b) = (Open("errors", "a"), Open("errors", "b"));
        Record("first batch", a.Fetch(request => request.MaxRecords = 1));
        Record("second batch", b.Fetch());
        Record("record of another member", a.Acknowledge(null, (10, 19, [Accept])));
        Record("beyond the acquired records", a.Acknowledge(null, (20, 20, [Accept])));
        Record("partly beyond them", b.Acknowledge(null, (19, 20, [Accept])));
        Record("ranges out of order", a.Acknowledge(null, (5, 6, [Accept]), (1, 2, [Accept])));
        Record("reversed range", a.Acknowledge(null, (6, 5, [Accept])));
        Record("unknown type", a.Acknowledge(null, (0, 0, [5])));
        Record("no type", a.Acknowledge(null, (0, 0, [])));
        Record("too few types", a.Acknowledge(null, (0, 2, [Accept, Accept])));
        Record("renewal without its flag", a.Acknowledge(null, (0, 0, [Renew])));
        Record("renewal is disabled", a.Acknowledge(request => request.IsRenewAck = true, (0, 9, [Renew])));
        Record("one good and one bad range", a.Acknowledge(null, (0, 9, [Accept]), (10, 19, [Accept])));
        Record("invalid range in a fetch", a.Fetch(Briefly, (6, 5, [Accept])));
        Record("summary before the first write", Summary("errors", _topics["errors"]), 1);
        Record("the good range alone", b.Acknowledge(null, (10, 19, [Accept])));
        Record("accepted twice", b.Acknowledge(null, (10, 19, [Accept])));
        Record("a type for each offset", a.Acknowledge(null, (0, 4, [Accept, Gap, Reject, Release, Accept])));
        Record("below the start offset", a.Acknowledge(null, (0, 1, [Accept])));
        Record("stored state", Read("errors", _topics["errors"], 0), 0);
        Record("summary", Summary("errors", _topics["errors"]), 1);
    }

    private void AcquireModes()
    {
        Prepare("modes", [10, 10, 10, 10, 10, 10]);
        var member = Open("modes", "a");
        Record("rounded up to the batch", member.Fetch(request => request.MaxRecords = 3));
        Record("exact limit", member.Fetch(Exactly(3)));

        // Kafka reports the rest of a batch and the next batch as two adjacent ranges, and Barnabas as one.
        Record("the rest of the batch", member.Fetch(Exactly(7)));
        Record("exactly one batch", member.Fetch(Exactly(10)));
        Record("one batch despite the byte limit", member.Fetch(request => request.MaxBytes = 1));
        Record("batch size", member.Fetch(request => request.BatchSize = 10));
        Record("release", member.Acknowledge(null, (12, 14, [Release])));
        Record("exact limit on released records", member.Fetch(Exactly(2)));
    }

    private void Narrowing()
    {
        Prepare("poison", [8]);
        var member = Open("poison", "a");
        for (var attempt = 0; attempt < 13; attempt++)
        {
            var response = member.Fetch();
            Record($"attempt {attempt}", response);
            var ranges = response.Responses[0].Partitions[0].AcquiredRecords;
            Assert.Equal(ErrorCode.None, member.Acknowledge(ranges[0].FirstOffset, ranges[^1].LastOffset, Release));
        }

        Record("all are over the limit", member.Fetch(Briefly));
        Record("summary", Summary("poison", _topics["poison"]), 1);
    }

    private void LockLimit()
    {
        Prepare("locks", [60, 60, 60], ("share.partition.max.record.locks", "100"));
        var member = Open("locks", "a");
        Record("up to the lock limit", member.Fetch());
        Record("one open record stops delivery", member.Fetch(Briefly, (1, 119, [Accept])));
        Record("its acceptance resumes it", member.Fetch(null, (0, 0, [Accept])));
    }

    private void ReadCommitted()
    {
        Prepare("t", [], ("share.isolation.level", "read_committed"));
        using var connection = new WireClient(port);
        var transactions = new TransactionProducer(connection);
        foreach (var (id, commit) in ((string, bool?)[])[("first", true), ("aborted", false), ("third", true), ("open", null)])
        {
            var producer = transactions.Begin(id);
            Assert.Equal(ErrorCode.None, transactions.Produce(id, producer, 0, 0).ErrorCode);
            if (commit is not null)
            {
                Assert.Equal(ErrorCode.None, transactions.End(id, producer, commit.Value).ErrorCode);
                transactions.WaitUntilSettled(id);
            }
        }

        transcript.Steps.Add(("read_committed", FormatAcquired(Open("t", "a").Fetch())));
    }

    private void OffsetReset()
    {
        var topic = _topics["reset"] = CreateTopic(_admin, "reset");
        Produce(_admin, "reset", ["old"], timestampMs: DateTimeOffset.UtcNow.AddHours(-2).ToUnixTimeMilliseconds());
        Produce(_admin, "reset", ["new"]);
        foreach (var (group, reset) in ((string, string)[])[("earliest", "earliest"), ("hour", "by_duration:PT1H")])
        {
            Configure(_admin, group, ("share.auto.offset.reset", reset));
            Initialize(_admin, group, topic, -1);
            Record(reset, Open(group, "a", "reset").Fetch());
        }

        Record("no start offset until the first write", Summary("earliest", topic), 1);
    }

    private void LogStart()
    {
        Prepare("trimmed", [10, 10]);
        var member = Open("trimmed", "a");
        Record("before the deletion", member.Fetch(Exactly(3)));
        Record("release", member.Acknowledge(null, (0, 2, [Release])));

        // The new log start is a batch boundary, because Kafka also delivers the deleted records of a batch, and Barnabas does not.
        var delete = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = "trimmed", Partitions = [new() { Offset = 10 }] }],
        };
        Assert.Equal(ErrorCode.None, _admin.Call<DeleteRecordsResponse>(delete, 2).Topics[0].Partitions[0].ErrorCode);

        Record("after the deletion", Poll(member));
    }

    private void DeadLetters()
    {
        CreateTopic(_admin, "dlq.letters", 1, ("errors.deadletterqueue.group.enable", "true"));
        Prepare(
            "letters",
            [3],
            ("errors.deadletterqueue.topic.name", "dlq.letters"),
            ("errors.deadletterqueue.copy.record.enable", "true"),
            ("share.delivery.count.limit", "2")
        );
        var member = Open("letters", "a");
        member.Fetch();
        Record("rejection", member.Acknowledge(null, (0, 2, [Accept, Reject, Release])));
        Polling.Until(() => GetOffset(_admin, "dlq.letters") == 1, "the first letter");
        Record("last attempt", member.Fetch());
        Record("release at the limit", member.Acknowledge(null, (2, 2, [Release])));
        Polling.Until(() => GetOffset(_admin, "dlq.letters") == 2, "the second letter");
        var fetch = new FetchRequest
        {
            ReplicaId = -1,
            Topics = [new() { Topic = "dlq.letters", Partitions = [new() { PartitionMaxBytes = 1 << 20 }] }],
        };
        transcript.Steps.Add(("letters", DescribeRecords(_admin.Call<FetchResponse>(fetch, 12).Responses[0].Partitions[0].Records!)));
    }

    private void StateApis()
    {
        var topic = _topics["state"] = CreateTopic(_admin, "state");
        foreach (var key in (string[])["g", "g:x:0", $":{topic}:0", $"g:{topic}:x"])
        {
            Record(
                "invalid key",
                _admin.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 2, CoordinatorKeys = [key] }, 6),
                6
            );
        }

        var old = new FindCoordinatorRequest { KeyType = 2, CoordinatorKeys = [$"g:{topic}:0"] };
        Record("old FindCoordinator", _admin.Call<FindCoordinatorResponse>(old, 5), 5);
        Polling.Until(
            () =>
                ((string[])["state", "deleted"]).All(group => Summary(group, topic).Results[0].Partitions[0].ErrorCode == ErrorCode.None)
                && Summary("state", Unknown).Results[0].Partitions[0].ErrorCode == ErrorCode.UnknownTopicOrPartition
                && Summary("state", topic, -1).Results[0].Partitions[0].ErrorCode == ErrorCode.InvalidRequest,
            "the share coordinators"
        );
        Record("summary without state", Summary("state", topic), 1);
        Record("summary of an unknown topic", Summary("state", Unknown), 1);
        Record("negative partition", Summary("state", topic, -1), 1);
        Record("no group ID", Summary("", topic), 1);
        Record("no topics", _admin.Call<ReadShareGroupStateResponse>(new ReadShareGroupStateRequest { GroupId = "state" }, 0), 0);
        Record("read without state", Read("state", topic, 0), 0);
        Record("write without state", Write(topic, 1, 0, 0, 0), 1);
        Record("delete without state", Delete("state", topic), 0);
        Record("delete for an unknown topic", Delete("state", Unknown), 0);
        Record("initialize for an unknown topic", InitializeState(Unknown, 1, 0), 0);
        Record("negative state epoch", InitializeState(topic, -1, 0), 0);
        Record("initialize", InitializeState(topic, 3, -1), 0);
        Record("new state", Summary("state", topic), 1);
        Record("old state epoch", InitializeState(topic, 2, 0), 0);
        Record("negative leader epoch", Read("state", topic, -1), 0);
        var conditional = Read("state", topic, 2, [new(32000, new byte[sizeof(long)])]);
        Assert.Equal(ErrorCode.None, conditional.Results[0].Partitions[0].ErrorCode);
        Record("read with a valid end offset", conditional, 0);
        Record("that read has fenced", Read("state", topic, 1), 0);
        Record("read raises the leader epoch", Read("state", topic, 4), 0);
        Record("read by an old leader", Read("state", topic, 3), 0);
        Record("write by an old leader", Write(topic, 3, 3, 0, 0), 1);
        Record("write with an old state epoch", Write(topic, 2, 4, 0, 0), 1);
        Record("write", Write(topic, 3, 4, 10, 5, (5, 19, 0, 1), (30, 34, 2, 1), (40, 49, 0, 3)), 1);
        Record("overlapping write", Write(topic, 3, 4, 12, 9, (15, 24, 0, 2), (32, 42, 0, 1), (45, 46, 4, 3), (48, 48, 2, 2)), 1);
        Record("merged ranges", Read("state", topic, 4), 0);
        Record("write with higher epochs", Write(topic, 5, 6, -1, 9, (60, 60, 3, 1)), 1);
        Record("summary, version 0", Summary("state", topic, version: 0), 0);
        Record("summary", Summary("state", topic), 1);
        Record("initialize again", InitializeState(topic, 6, 100), 0);
        Record("reset state", Summary("state", topic), 1);
        Record("the old leader stays fenced", Read("state", topic, 3), 0);

        // More updates than fit between two snapshots.
        for (var i = 0; i < 12; i++)
        {
            Write(topic, 6, 4, 100 + i, i, (100 + (3 * i), 101 + (3 * i), (sbyte)(i % 3 * 2), (short)(1 + (i % 4))));
        }

        Initialize(_admin, "deleted", topic, 5);
        Record("delete", Delete("deleted", topic), 0);
        Record("deleted state", Summary("deleted", topic), 1);
    }

    // The member keeps its session, so offsets 0, 1 and 6 to 9 are acquired but not stored when the broker is killed.
    private void LeaveStateBehind()
    {
        Prepare("moved", [10]);
        var member = Open("moved", "a");
        member.Fetch();
        Record("state to move", member.Acknowledge(null, (2, 5, [Accept, Reject, Release, Release])));
    }

    private void Prepare(string name, int[] batches, params (string Key, string Value)[] configs) => Prepare(name, batches, 1, configs);

    /// <summary>Creates a topic with batches of these sizes, and a group of the same name that starts at offset 0.</summary>
    private void Prepare(string name, int[] batches, int partitions, params (string Key, string Value)[] configs)
    {
        transcript.Steps.Add((name, ""));
        _topics[name] = CreateTopic(_admin, name, partitions);
        Array.ForEach(batches, count => Produce(_admin, name, Enumerable.Range(0, count).Select(i => $"{i}")));
        if (configs.Length > 0)
        {
            Configure(_admin, name, configs);
        }

        Initialize(_admin, name, _topics[name], 0);
    }

    private ShareSessionClient Open(string group, string member, string? topic = null, short version = 2)
    {
        _members.Add(new ShareSessionClient(port, group, member, _topics[topic ?? group]) { Version = version });
        return _members[^1];
    }

    private InitializeShareGroupStateResponse InitializeState(Uuid topic, int stateEpoch, long startOffset) =>
        _admin.Call<InitializeShareGroupStateResponse>(
            new InitializeShareGroupStateRequest
            {
                GroupId = "state",
                Topics = [new() { TopicId = topic, Partitions = [new() { StateEpoch = stateEpoch, StartOffset = startOffset }] }],
            },
            0
        );

    private ReadShareGroupStateResponse Read(string group, Uuid topic, int leaderEpoch, List<UnknownTag>? tags = null) =>
        _admin.Call<ReadShareGroupStateResponse>(
            new ReadShareGroupStateRequest
            {
                GroupId = group,
                Topics = [new() { TopicId = topic, Partitions = [new() { LeaderEpoch = leaderEpoch, UnknownTags = tags }] }],
            },
            0
        );

    private ReadShareGroupStateSummaryResponse Summary(string group, Uuid topic, int partition = 0, short version = 1) =>
        _admin.Call<ReadShareGroupStateSummaryResponse>(
            new ReadShareGroupStateSummaryRequest
            {
                GroupId = group,
                Topics = [new() { TopicId = topic, Partitions = [new() { Partition = partition }] }],
            },
            version
        );

    private DeleteShareGroupStateResponse Delete(string group, Uuid topic) =>
        _admin.Call<DeleteShareGroupStateResponse>(
            new DeleteShareGroupStateRequest { GroupId = group, Topics = [new() { TopicId = topic, Partitions = [new()] }] },
            0
        );

    private WriteShareGroupStateResponse Write(
        Uuid topic,
        int stateEpoch,
        int leaderEpoch,
        long startOffset,
        int completeCount,
        params (long, long, sbyte, short)[] ranges
    )
    {
        var partition = new WriteShareGroupStateRequest.PartitionData
        {
            StateEpoch = stateEpoch,
            LeaderEpoch = leaderEpoch,
            StartOffset = startOffset,
            DeliveryCompleteCount = completeCount,
        };
        foreach (var (first, last, state, count) in ranges)
        {
            partition.StateBatches.Add(
                new()
                {
                    FirstOffset = first,
                    LastOffset = last,
                    DeliveryState = state,
                    DeliveryCount = count,
                }
            );
        }

        return _admin.Call<WriteShareGroupStateResponse>(
            new WriteShareGroupStateRequest { GroupId = "state", Topics = [new() { TopicId = topic, Partitions = [partition] }] },
            1
        );
    }

    private void Record(string step, IMessage response, short version = 2) => transcript.Record(step, response, version);

    private static string DescribeRecords(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        for (; RecordBatchHeader.TryRead(bytes, out var header); bytes = bytes[(int)header.SizeBytes..])
        {
            for (var reader = new RecordReader(bytes[..(int)header.SizeBytes], header); reader.TryRead(out var record); )
            {
                text.Append($"{Encoding.UTF8.GetString(record.Key.Span)}={Encoding.UTF8.GetString(record.Value.Span)} ")
                    .Append(Regex.Replace(Encoding.Latin1.GetString(record.HeaderBytes), "[^ -~]", "|"))
                    .Append(' ');
            }
        }

        return text.ToString();
    }
}
