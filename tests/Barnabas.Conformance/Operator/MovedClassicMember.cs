using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>A classic-protocol member of <see cref="MovedGroup"/> that sends one request at a time. Owned by the test.</summary>
internal sealed class MovedClassicMember
{
    private string _id = "";
    private int _generation = -1;

    /// <summary>The member's latest assignment.</summary>
    public List<int> Partitions { get; private set; } = [];

    /// <summary>Whether the last join made this member the group leader.</summary>
    public bool IsLeader { get; private set; }

    /// <summary>Joins the group and, unless this member is the leader, fetches its assignment.</summary>
    public void Join(WireClient connection)
    {
        JoinGroupResponse joined;
        do
        {
            joined = connection.Call<JoinGroupResponse>(
                new JoinGroupRequest
                {
                    GroupId = "moved-group",
                    SessionTimeoutMs = 45_000,
                    RebalanceTimeoutMs = 60_000,
                    MemberId = _id,
                    ProtocolType = "consumer",
                    Protocols = [new() { Name = "range", Metadata = Subscription() }],
                },
                9
            );
            _id = joined.MemberId;
        } while (joined.ErrorCode == ErrorCode.MemberIdRequired);

        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        (_generation, IsLeader) = (joined.GenerationId, joined.Leader == _id);
        if (IsLeader)
        {
            return;
        }

        var synced = connection.Call<SyncGroupResponse>(
            new SyncGroupRequest
            {
                GroupId = "moved-group",
                GenerationId = _generation,
                MemberId = _id,
                ProtocolType = "consumer",
                ProtocolName = "range",
            },
            5
        );
        if (synced.ErrorCode == ErrorCode.None)
        {
            Partitions = Assigned(synced.Assignment);
        }
    }

    /// <summary>Sends a heartbeat, and rejoins if the group is rebalancing.</summary>
    public void Poll(WireClient connection)
    {
        if (Heartbeat(connection) == ErrorCode.RebalanceInProgress)
        {
            Join(connection);
        }
    }

    public ErrorCode Heartbeat(WireClient connection) =>
        connection
            .Call<HeartbeatResponse>(
                new HeartbeatRequest
                {
                    GroupId = "moved-group",
                    GenerationId = _generation,
                    MemberId = _id,
                },
                4
            )
            .ErrorCode;

    private byte[] Subscription()
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(1);
        var subscription = new ConsumerProtocolSubscription { Topics = ["moved"] };
        if (Partitions.Count > 0)
        {
            subscription.OwnedPartitions.Add(new() { Topic = "moved", Partitions = Partitions });
        }

        subscription.Write(writer, 1);
        return writer.Written.ToArray();
    }

    private static List<int> Assigned(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        var version = reader.ReadInt16();
        var assignment = MessageCodec.Decode<ConsumerProtocolAssignment>(reader.ReadSpan(reader.Remaining), version);
        return assignment.AssignedPartitions.SelectMany(topic => topic.Partitions).ToList();
    }
}
