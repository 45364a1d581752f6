using System.Diagnostics;
using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Hostile;

/// <summary>
/// Tests the coordinators with extreme numbers and sizes of groups and transactions. Each request must succeed or return a Kafka error,
/// memory must stay bounded, and later clients must be served.
/// </summary>
[Trait("Category", "Slow")]
public sealed class CoordinatorBoundsTests : IDisposable
{
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["group.min.session.timeout.ms"] = "1000",
        ["offsets.retention.check.interval.ms"] = "1000",
        ["offsets.topic.segment.bytes"] = "1048576",
        ["log.cleaner.backoff.ms"] = "500",
        ["producer.id.expiration.ms"] = "1000",
        ["transactional.id.expiration.ms"] = "1000",
        ["transaction.remove.expired.transaction.cleanup.interval.ms"] = "1000",
        ["producer.id.expiration.check.interval.ms"] = "1000",
    };

    private const string Topic = "t";

    private readonly BrokerProcess broker = BrokerProcess.Start(BrokerKind.Barnabas, Settings);

    public void Dispose() => broker.Dispose();

    [ProgramFact]
    public void Client_id_too_long_for_a_member_id_is_rejected()
    {
        using var connection = Connect();
        foreach (var version in new short[] { 3, 5, 9 })
        {
            using var raw = new RawConnection(broker.Port);
            using var writer = new ByteWriter();
            FrameCodec.WriteRequest(writer, CreateJoinRequest("long"), version, 1, new string('c', short.MaxValue));
            raw.SendFrame(writer.Written);
            var response = FrameCodec.DecodeResponse<JoinGroupResponse>(raw.ReceiveFrame(), version, out _);
            Assert.Equal((ErrorCode.UnknownServerError, ""), (response.ErrorCode, response.MemberId));
        }

        Assert.Equal(ErrorCode.None, connection.Call<JoinGroupResponse>(CreateJoinRequest("long"), 3).ErrorCode);
    }

    [ProgramFact]
    public void Members_that_never_sync_are_removed_from_the_group()
    {
        using var silent = Connect();
        for (var i = 0; i < 500; i++)
        {
            silent.Send(CreateJoinRequest("silent"), 3);
        }

        // A well-behaved member joins the same group.
        using var connection = Connect();
        var member = "";
        Until(() =>
        {
            var joined = connection.Call<JoinGroupResponse>(CreateJoinRequest("silent", member), 3);
            member = joined.ErrorCode == ErrorCode.UnknownMemberId ? "" : joined.MemberId;
            return joined.ErrorCode == ErrorCode.None
                && joined.Leader == member
                && joined.Members.Count == 1
                && Sync(connection, "silent", joined) == ErrorCode.None;
        });
    }

    [ProgramFact(Need.LongRun)]
    public void Hundred_thousand_empty_groups_are_listed_and_expire()
    {
        const int groups = 100_000;
        using var connection = Connect();
        var before = GetResidentMiB();
        Commit(connection, groups, i => $"empty-{i}", -1);
        var listed = connection.Call<ListGroupsResponse>(new ListGroupsRequest(), 5);
        Assert.Equal((ErrorCode.None, groups), (listed.ErrorCode, listed.Groups.Count));
        Assert.InRange(GetResidentMiB() - before, 0, 400);

        Commit(connection, groups, i => $"empty-{i}", 1);
        using var bystander = Connect();
        Until(() => bystander.Call<ListGroupsResponse>(new ListGroupsRequest(), 5).Groups.Count == 0);
        Commit(bystander, 1, _ => "next", 1);
    }

    [ProgramFact(Need.LongRun)]
    public void Million_commits_from_a_thousand_groups_are_compacted()
    {
        using var connection = Connect();
        Commit(connection, 1_000_000, i => $"busy-{i % 1000}", -1);
        Until(() => GetOffsetsTopicBytes() < 64 << 20);
        var fetch = new OffsetFetchRequest { Groups = [new() { GroupId = "busy-7", Topics = null }] };
        var fetched = connection.Call<OffsetFetchResponse>(fetch, 9);
        Assert.Equal(999_007, fetched.Groups[0].Topics[0].Partitions[0].CommittedOffset);
    }

    [ProgramFact]
    public void Idle_producers_and_transactional_ids_expire()
    {
        const int producers = 30_000;
        using var connection = Connect();
        for (var i = 0; i < 40; i++)
        {
            new TransactionProducer(connection).Begin($"first-{i}"); // waits for the coordinators; the ids cover all of them
        }

        SendPipelined<InitProducerIdResponse>(
            connection,
            producers,
            4,
            i => new InitProducerIdRequest { TransactionalId = $"id-{i}", TransactionTimeoutMs = 1000 },
            response => response.ErrorCode
        );
        SendPipelined<ProduceResponse>(
            connection,
            producers,
            9,
            i => CreateProduceRequest(1_000_000 + i),
            response => response.Responses[0].PartitionResponses[0].ErrorCode
        );
        Until(() => connection.Call<ListTransactionsResponse>(new ListTransactionsRequest(), 1).TransactionStates.Count == 0);
        var request = new DescribeProducersRequest { Topics = [new() { Name = Topic, PartitionIndexes = [0] }] };
        Until(() => connection.Call<DescribeProducersResponse>(request, 0).Topics[0].Partitions[0].ActiveProducers.Count == 0);
        Assert.Equal(ErrorCode.None, new TransactionProducer(connection).Begin("id-7").ErrorCode);
    }

    [ProgramFact]
    public void Transaction_with_ten_thousand_partitions_commits()
    {
        const int partitions = 10_000;
        using var connection = Connect();
        var producer = new TransactionProducer(connection);
        producer.CreateTopic("wide", partitions);
        var begun = producer.Begin("wide");
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = "wide",
            V3AndBelowProducerId = begun.ProducerId,
            V3AndBelowProducerEpoch = begun.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = "wide", Partitions = [.. Enumerable.Range(0, partitions)] }],
        };
        var added = connection.Call<AddPartitionsToTxnResponse>(request, 3).ResultsByTopicV3AndBelow[0].ResultsByPartition;
        Assert.Equal(partitions, added.Count(result => result.PartitionErrorCode == ErrorCode.None));

        Assert.Equal(ErrorCode.None, producer.End("wide", begun, commit: true).ErrorCode);
        Assert.Equal("CompleteCommit", producer.WaitUntilSettled("wide").TransactionState);
        var next = producer.Begin("next");
        Assert.Equal(ErrorCode.None, producer.Produce("next", next, 0, 0).ErrorCode);
        Assert.Equal(ErrorCode.None, producer.End("next", next, commit: true).ErrorCode);
    }

    private static JoinGroupRequest CreateJoinRequest(string group, string member = "") =>
        new()
        {
            GroupId = group,
            MemberId = member,
            SessionTimeoutMs = 2000,
            RebalanceTimeoutMs = 1000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range", Metadata = [] }],
        };

    private static ErrorCode Sync(WireClient connection, string group, JoinGroupResponse joined)
    {
        var sync = new SyncGroupRequest
        {
            GroupId = group,
            GenerationId = joined.GenerationId,
            MemberId = joined.MemberId,
            Assignments = [new() { MemberId = joined.MemberId, Assignment = [1] }],
        };
        var synced = connection.Call<SyncGroupResponse>(sync, 3);
        return synced is { ErrorCode: ErrorCode.None, Assignment: not [1] } ? ErrorCode.UnknownServerError : synced.ErrorCode;
    }

    // The first connection creates the topic and starts the coordinators.
    private WireClient Connect()
    {
        var connection = new WireClient(broker.Port, (int)Polling.Limit.TotalMilliseconds);
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = 1,
            ReplicationFactor = 1,
        };
        connection.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7);
        var request = new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = ["g"] };
        Until(() => connection.Call<FindCoordinatorResponse>(request, 4).Coordinators[0].ErrorCode == ErrorCode.None);

        // The coordinators load one at a time. These group ids cover all of them.
        var fetch = new OffsetFetchRequest();
        for (var i = 0; i < 40; i++)
        {
            fetch.Groups.Add(new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = $"g-{i}", Topics = [] });
        }

        Until(() => connection.Call<OffsetFetchResponse>(fetch, 9).Groups.TrueForAll(group => group.ErrorCode == ErrorCode.None));
        return connection;
    }

    // OffsetCommit v4 has a retention time. A value of -1 selects the broker's default.
    private static void Commit(WireClient connection, int count, Func<int, string> group, long retentionMs) =>
        SendPipelined<OffsetCommitResponse>(
            connection,
            count,
            4,
            i => new OffsetCommitRequest
            {
                GroupId = group(i),
                GenerationIdOrMemberEpoch = -1,
                RetentionTimeMs = retentionMs,
                Topics = [new() { Name = Topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = i }] }],
            },
            response => response.Topics[0].Partitions[0].ErrorCode
        );

    // Sends many pipelined requests and asserts that each succeeds.
    private static void SendPipelined<T>(
        WireClient connection,
        int count,
        short version,
        Func<int, IMessage> createRequest,
        Func<T, ErrorCode> getError
    )
        where T : IMessage<T>
    {
        const int inFlight = 500;
        for (var i = 0; i < count + inFlight; i++)
        {
            if (i < count)
            {
                connection.Send(createRequest(i), version);
            }

            if (i >= inFlight)
            {
                Assert.Equal(ErrorCode.None, getError(connection.Receive<T>(version)));
            }
        }
    }

    private static ProduceRequest CreateProduceRequest(long producerId)
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(
            new BatchOptions
            {
                ProducerId = producerId,
                ProducerEpoch = 0,
                BaseSequence = 0,
            }
        );
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, "v"u8);
        batch.End();
        return new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = Topic, PartitionData = [new() { Index = 0, Records = bytes.Written.ToArray() }] }],
        };
    }

    // A segment may be deleted during the enumeration.
    private long GetOffsetsTopicBytes() =>
        broker
            .PartitionFolders("__consumer_offsets")
            .SelectMany(folder => new DirectoryInfo(folder).EnumerateFiles("*.log"))
            .Sum(file => file.Exists ? file.Length : 0);

    private long GetResidentMiB()
    {
        using var process = Process.GetProcessById(broker.Process.Id);
        return process.WorkingSet64 >> 20;
    }

    private static void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string description = "") =>
        Polling.Until(condition, description);
}
