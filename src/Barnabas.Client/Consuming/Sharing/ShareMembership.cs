using System.Buffers.Text;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// A member of a share group. It takes each assignment immediately, because partitions are shared and need no revocation. Owned by the
/// client's loop.
/// </summary>
internal sealed class ShareMembership
{
    private const int JoinEpoch = 0,
        LeaveEpoch = -1,
        HeartbeatTimeoutMs = 45_000,
        LeaveTimeoutMs = 5000;

    /// <summary>
    /// The coordinator assigns a topic only after it has initialized the topic's state, and announces that in a later heartbeat. The first
    /// heartbeats therefore follow each other at intervals that grow by this step.
    /// </summary>
    private const int EarlyHeartbeatStepMs = 50;

    private readonly ClientCore _client;
    private readonly ShareSettings _settings;
    private readonly GroupMemberHost _host;
    private readonly Action _onAssigned;
    private readonly Action<CallFailure> _fail;
    private int _epoch,
        _heartbeats;
    private bool _isJoined,
        _isInFlight;

    // Increases with each join or leave, so that stale responses are ignored.
    private int _attempt;

    /// <summary>Creates the member without joining.</summary>
    /// <param name="client">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="onAssigned">Called when <see cref="Assignment"/> may have changed.</param>
    /// <param name="fail">Receives an error that a retry does not fix. The member has then left, and can join again.</param>
    public ShareMembership(ClientCore client, ShareSettings settings, Action onAssigned, Action<CallFailure> fail)
    {
        _client = client;
        _settings = settings;
        _onAssigned = onAssigned;
        _fail = fail;
        _host = new GroupMemberHost(client, settings.GroupId, SendHeartbeat, fail);
    }

    /// <summary>The member ID, in the form of a Kafka UUID. Immutable.</summary>
    public string MemberId { get; } = Base64Url.EncodeToString(ClientPlatform.Current.CreateGuid().ToByteArray());

    public string[] Topics { get; private set; } = [];

    public IReadOnlyList<ShareGroupHeartbeatResponse.TopicPartitions> Assignment { get; private set; } = [];

    /// <inheritdoc cref="GroupMemberHost.FindOutage"/>
    public string? FindOutage(long minMs) => _host.FindOutage(minMs);

    public void Subscribe(string[] topics)
    {
        Topics = topics;
        _heartbeats = 0;
        SendHeartbeat();
    }

    /// <summary>Joins the group, unless this consumer is a member.</summary>
    public void Join()
    {
        if (!_isJoined)
        {
            _isJoined = true;
            _epoch = JoinEpoch;
            _heartbeats = 0;
            SendHeartbeat();
        }
    }

    /// <summary>Leaves the group, and calls back when the coordinator has responded or cannot be reached.</summary>
    public void Leave(Action onLeft)
    {
        if (!_isJoined)
        {
            onLeft();
            return;
        }

        Reset();
        _host.Send<ShareGroupHeartbeatResponse>(
            new ShareGroupHeartbeatRequest
            {
                GroupId = _settings.GroupId,
                MemberId = MemberId,
                MemberEpoch = LeaveEpoch,
            },
            LeaveTimeoutMs,
            (_, _) => onLeft()
        );
    }

    private void Reset()
    {
        _isJoined = false;
        _isInFlight = false;
        Assignment = [];
        _attempt++;
        _host.TickAt(long.MaxValue);
    }

    private void SendHeartbeat()
    {
        if (!_isJoined || _isInFlight)
        {
            return;
        }

        // Every heartbeat has the subscription. The coordinator then repeats the assignment, so a lost response does not matter.
        var request = new ShareGroupHeartbeatRequest
        {
            GroupId = _settings.GroupId,
            MemberId = MemberId,
            MemberEpoch = _epoch,
            RackId = _settings.Consumer.Rack,
            SubscribedTopicNames = [.. Topics],
        };
        var attempt = _attempt;
        var topics = Topics;
        _isInFlight = true;
        _host.Send<ShareGroupHeartbeatResponse>(request, HeartbeatTimeoutMs, (response, failure) =>
        {
            if (attempt == _attempt)
            {
                _isInFlight = false;
                OnResponse(response, failure, isCurrent: ReferenceEquals(topics, Topics));
            }
        });
    }

    private void OnResponse(ShareGroupHeartbeatResponse? response, CallFailure? failure, bool isCurrent)
    {
        var error = failure?.Error ?? response!.ErrorCode;
        if (error == ErrorCode.None)
        {
            _epoch = response!.MemberEpoch;
            Assignment = response.Assignment?.TopicPartitions ?? Assignment;
            var earlyMs = Assignment.Count < Topics.Length ? (long)++_heartbeats * EarlyHeartbeatStepMs : long.MaxValue;
            _host.TickAt(_host.NowMs + (isCurrent ? Math.Min(response.HeartbeatIntervalMs, earlyMs) : 0));
            _onAssigned();
        }
        else if (error.IsRetriable())
        {
            _host.TickAt(_host.NowMs + _client.Settings.RetryBackoffMs);
        }
        else if (error is ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch or ErrorCode.GroupIdNotFound && _epoch != JoinEpoch)
        {
            Reset();
            Join();
        }
        else
        {
            Reset();
            _fail(
                failure ?? new CallFailure(error, $"Cannot join share group {_settings.GroupId}: {Explain(error, response!.ErrorMessage)}")
            );
        }
    }

    private static string Explain(ErrorCode error, string? text) =>
        $"{error.ProtocolName()}{(string.IsNullOrEmpty(text) ? "" : ": " + text.TrimEnd('.'))}"
        + error switch
        {
            ErrorCode.GroupIdNotFound => ". A group of another type has this ID: choose another group.id, or delete that group",
            ErrorCode.UnsupportedVersion => ". Enable share groups by upgrading the cluster's feature share.version to 1 or higher",
            ErrorCode.GroupMaxSizeReached => ". Stop a consumer, or raise the broker's group.share.max.size",
            ErrorCode.GroupAuthorizationFailed => ". Grant this principal READ on the group",
            ErrorCode.TopicAuthorizationFailed => ". Grant this principal READ on the topics",
            _ => "",
        };
}
