using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>
/// Simulates a KIP-848 group member. It sends heartbeats when they are due, releases revoked partitions immediately, and acknowledges a new
/// assignment without delay. Owned by the thread of its connection.
/// </summary>
internal sealed class LoadMember(string groupId, string memberId, string[] topics)
{
    private const short Version = 1;

    private readonly SortedSet<(Uuid Topic, int Partition)> _owned = [];
    private int _epoch;
    private bool _isJoined,
        _needsAcknowledgement;

    /// <summary>The time of the next heartbeat, on the clock of <see cref="CoordinatorLoad.NowMs"/>.</summary>
    public double DueMs { get; set; }

    public int Epoch => _epoch;

    /// <summary>The assigned partitions.</summary>
    public IReadOnlyCollection<(Uuid Topic, int Partition)> Owned => _owned;

    /// <summary>Whether the member has joined and acknowledged its latest assignment.</summary>
    public bool IsStable => _isJoined && !_needsAcknowledgement;

    /// <summary>The heartbeat interval in milliseconds.</summary>
    public int IntervalMs { get; private set; } = 1000;

    /// <summary>Queues the next heartbeat.</summary>
    public void SendHeartbeat(LoadClient client)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = groupId,
            MemberId = memberId,
            MemberEpoch = _epoch,
        };
        if (!_isJoined)
        {
            request.RebalanceTimeoutMs = 300_000;
            request.SubscribedTopicNames = [.. topics];
            request.TopicPartitions = [];
        }
        else if (_needsAcknowledgement)
        {
            request.TopicPartitions = [.. _owned.GroupBy(owned => owned.Topic).Select(ToTopicPartitions)];
        }

        _needsAcknowledgement = false;
        client.Send(request, Version);
    }

    /// <summary>Reads a heartbeat response. If the assignment changed, the next heartbeat is due immediately.</summary>
    public void ReceiveHeartbeat(LoadClient client, double nowMs)
    {
        var response = client.Receive<ConsumerGroupHeartbeatResponse>(Version);
        LoadClient.EnsureSuccess(response.ErrorCode);
        _isJoined = true;
        _epoch = response.MemberEpoch;
        IntervalMs = response.HeartbeatIntervalMs;
        DueMs = nowMs + IntervalMs;
        if (response.Assignment is not { } assignment)
        {
            return;
        }

        var before = _owned.ToList();
        _owned.Clear();
        _owned.UnionWith(assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(p => (topic.TopicId, p))));
        if (!_owned.SequenceEqual(before))
        {
            (_needsAcknowledgement, DueMs) = (true, nowMs);
        }
    }

    /// <summary>Leaves the group.</summary>
    public void Leave(LoadClient client)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = groupId,
            MemberId = memberId,
            MemberEpoch = -1,
        };
        LoadClient.EnsureSuccess(client.Call<ConsumerGroupHeartbeatResponse>(request, Version).ErrorCode);
        _owned.Clear();
        (_epoch, _isJoined, _needsAcknowledgement) = (0, false, false);
    }

    private static ConsumerGroupHeartbeatRequest.TopicPartitionsData ToTopicPartitions(
        IGrouping<Uuid, (Uuid Topic, int Partition)> topic
    ) => new() { TopicId = topic.Key, Partitions = [.. topic.Select(owned => owned.Partition)] };

    /// <summary>Sends the heartbeats that are due, and returns their number. Sleeps briefly if none is due.</summary>
    public static int SendDueHeartbeats(LoadClient client, IReadOnlyList<LoadMember> members, List<LoadMember> due)
    {
        due.Clear();
        var nowMs = CoordinatorLoad.NowMs;
        foreach (var member in members)
        {
            if (member.DueMs <= nowMs)
            {
                due.Add(member);
                member.SendHeartbeat(client);
            }
        }

        if (due.Count == 0)
        {
            Thread.Sleep(2);
            return 0;
        }

        client.Flush();
        foreach (var member in due)
        {
            member.ReceiveHeartbeat(client, CoordinatorLoad.NowMs);
        }

        return due.Count;
    }
}
