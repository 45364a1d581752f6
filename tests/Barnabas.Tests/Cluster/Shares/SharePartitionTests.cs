using Barnabas.Base;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.ShareState;
using Barnabas.Shared;
using Barnabas.Tests.Log;
using static Barnabas.Cluster.Shares.Delivery.AcknowledgeType;
using static Barnabas.Tests.Cluster.Shares.ShareFixture;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>Locks, acknowledgements and redelivery in a share partition, including the races that Kafka has had bugs in.</summary>
public sealed class SharePartitionTests : IDisposable
{
    private readonly ShareFixture _share = new();

    public void Dispose() => _share.Dispose();

    [Fact]
    [ConfigKey("share.record.lock.duration.ms")]
    public void Lock_expires_after_its_duration_unless_it_is_renewed()
    {
        _share.Configure("share.record.lock.duration.ms", "20000");
        Assert.Equal("0-3#1", _share.Fetch("a").Result);
        var waiting = _share.Fetch("b");
        _share.Host.Advance(19_999);
        Assert.Equal("", _share.Acknowledge("a", 0, 1, Renew).Result);
        Assert.Equal(("0: ", null), (_share.Stored, waiting.Result));
        _share.Host.Advance(1);
        Assert.Equal("2-3#2", waiting.Result);
        Assert.Equal("InvalidRecordState", _share.Acknowledge("a", 2, 2, Accept).Result);
        _share.Acknowledge("b", 2, 3, Accept);
        waiting = _share.Fetch("b");
        _share.Host.Advance(19_998);
        Assert.Null(waiting.Result);
        _share.Host.Advance(1);
        Assert.Equal("0-1#2", waiting.Result);
    }

    [Fact]
    public void Acknowledgement_is_confirmed_only_when_it_is_stored_and_concurrent_ones_share_a_write()
    {
        _share.Fetch("a");
        _share.HoldsRequests = true;
        var calls = Enumerable.Range(0, 3).Select(offset => _share.Acknowledge("a", offset, offset, Accept)).ToList();
        Assert.All(calls, call => Assert.Null(call.Result));
        Assert.Single(_share.Held);
        var before = _share.StateLog.View.LogEndOffset;
        _share.Resume();
        Assert.All(calls, call => Assert.Equal("", call.Result));
        Assert.Equal((before + 2, 1L), (_share.StateLog.View.LogEndOffset, _share.Lag));
    }

    [Fact]
    public void Failed_acknowledgement_is_undone_and_can_be_repeated()
    {
        _share.Fetch("a");
        _share.HoldsRequests = true;
        var call = _share.Acknowledge("a", 0, 3, Reject);
        _share.FailHeld();
        Assert.Equal("CoordinatorNotAvailable", call.Result);
        _share.HoldsRequests = false;
        call = _share.Acknowledge("a", 0, 3, Accept);
        _share.Host.Advance(1_000);
        Assert.Equal(("", "0: 0-3 Acknowledged#1"), (call.Result, _share.Stored));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Lock_that_ends_during_a_write_that_fails_is_released_afterwards(bool isDisconnected)
    {
        _share.Fetch("a");
        var waiting = _share.Fetch("b");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 0, 3, Accept);
        if (isDisconnected)
        {
            _share.Disconnect("a");
        }
        else
        {
            _share.Host.Advance(LockMs);
        }

        Assert.Null(waiting.Result);
        _share.HoldsRequests = false;
        _share.FailHeld();
        _share.Host.Advance(1_000);
        Assert.Equal("0-3#2", waiting.Result);
    }

    [Fact]
    public void Lock_timer_does_not_free_a_record_whose_acceptance_is_being_stored()
    {
        _share.Fetch("a");
        var waiting = _share.Fetch("b");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 1, 3, Accept);
        _share.Host.Advance(LockMs);
        _share.Resume();
        Assert.Equal("0-0#2", waiting.Result);
        Assert.Equal("0: 0-0 Available#1, 1-3 Acknowledged#1", _share.Stored);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Late_result_of_a_write_does_not_revive_records_below_the_log_start(bool fails)
    {
        _share.Fetch("a");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 0, 3, Release);
        _share.Logs.OnShard(() => _share.Topic.DeleteRecords(3));
        var waiting = _share.Fetch("b");
        _share.HoldsRequests = false;
        (fails ? _share.FailHeld : (Action)_share.Resume)();
        _share.Host.Advance(LockMs);
        Assert.Equal("3-3#2", waiting.Result);
    }

    // The partition is loaded again in the same leader epoch, possibly before the write.
    [Fact]
    public void Acknowledgement_is_not_confirmed_if_a_rewind_has_closed_the_partition_during_its_write()
    {
        _share.Fetch("a");
        _share.HoldsRequests = true;
        var acknowledged = _share.Acknowledge("a", 0, 3, Accept);
        _share.Logs.OnShard(() => _share.Topic.TrySuspend(new(Barnabas.Base.ErrorCode.KafkaStorageError, "no space")));
        _share.Fetch("a");
        _share.Logs.OnShard(_share.Topic.Resume);
        _share.HoldsRequests = false;
        _share.Resume();
        Assert.Contains("NotLeaderOrFollower", acknowledged.Result);
    }

    [Fact]
    public void Released_record_is_not_acquired_before_its_release_is_stored()
    {
        _share.Fetch("a");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 0, 3, Release);
        var waiting = _share.Fetch("b");
        Assert.Null(waiting.Result);
        _share.Resume();
        Assert.Equal("0-3#2", waiting.Result);
    }

    [Fact]
    [ConfigKey("share.delivery.count.limit")]
    public void Delivery_limit_holds_after_a_failed_write()
    {
        _share.Configure("share.delivery.count.limit", "2");
        _share.Fetch("a");
        _share.Acknowledge("a", 0, 3, Release);
        Assert.Equal("0-3#2", _share.Fetch("a").Result);
        var waiting = _share.Fetch("b");
        _share.HoldsRequests = true;
        _share.Host.Advance(LockMs);
        _share.HoldsRequests = false;
        _share.FailHeld();
        _share.Host.Advance(1_000);
        Assert.Equal(("0: 0-3 Archived#2", null), (_share.Stored, waiting.Result));
    }

    [Fact]
    public void Record_that_crashes_every_consumer_reaches_the_limit_alone()
    {
        var deliveries = new List<string>();
        for (var i = 0; i < 5; i++)
        {
            deliveries.Add(_share.Fetch("a").Result!);
            _share.Disconnect("a");
        }

        Assert.Equal(["0-3#1", "0-3#2", "0-3#3", "0-1#4", "0-0#5"], deliveries);
        Assert.Equal("1-1#5", _share.Fetch("a").Result);
    }

    [Fact]
    public void Parked_fetch_and_queued_acknowledgement_fail_when_leadership_is_lost()
    {
        _share.Fetch("a");
        var waiting = _share.Fetch("b");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 0, 0, Accept);
        var queued = _share.Acknowledge("a", 1, 1, Accept);
        _share.ChangeLeader(_share.Topic, isLeader: false);
        Assert.Equal(("NotLeaderOrFollower", "NotLeaderOrFollower"), (waiting.Result, queued.Result));
    }

    [Fact]
    public void Locks_survive_the_next_leader_epoch_but_not_another_leader()
    {
        _share.Fetch("a");
        _share.ChangeLeader(_share.Topic, isLeader: true, epochs: 1);
        Assert.Equal("", _share.Acknowledge("a", 1, 1, Accept).Result);
        _share.ChangeLeader(_share.Topic, isLeader: true, epochs: 2);
        Assert.Equal("0-0#1 2-3#1", _share.Fetch("b").Result);
        Assert.Equal("InvalidRecordState", _share.Acknowledge("a", 0, 0, Accept).Result);
    }

    [Fact]
    public void Fenced_leader_confirms_nothing()
    {
        _share.Fetch("a");
        _share.Call(ShareStateRequest.Read(_share.Key, leaderEpoch: 1));
        Assert.Equal(("NotLeaderOrFollower", "0: "), (_share.Acknowledge("a", 0, 3, Accept).Result, _share.Stored));
    }

    [Fact]
    public void Broker_whose_controller_session_may_have_expired_delivers_nothing()
    {
        _share.HasValidSession = false;
        var waiting = _share.Fetch("a");
        _share.Host.Advance(5_000);
        Assert.Null(waiting.Result);
        _share.HasValidSession = true;
        _share.Host.Advance(1_000);
        Assert.Equal("0-3#1", waiting.Result);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Reset_state_is_read_again_and_has_a_known_lag(bool isSessionClosed)
    {
        _share.Fetch("a");
        _share.Acknowledge("a", 0, 2, Accept);
        if (isSessionClosed)
        {
            _share.Disconnect("a");
        }

        _share.Call(ShareStateRequest.Initialize(_share.Key, stateEpoch: 2, startOffset: 1));
        Assert.Equal(3, _share.Lag);
        if (!isSessionClosed)
        {
            Assert.Equal("NotLeaderOrFollower", _share.Acknowledge("a", 3, 3, Accept).Result);
        }

        Assert.Equal("1-3#1", _share.Fetch("a").Result);
    }

    [Fact]
    public void Released_batch_that_compaction_removes_is_archived()
    {
        _share.Fetch("a");
        _share.Acknowledge("a", 0, 3, Release);
        _share.Logs.Append(_share.Topic, "k0=w", "k1=w", "k2=w", "k3=w");
        _share.Logs.Roll(_share.Topic);
        _share.Logs.Cleaner.Start();
        _share.Host.Pump();
        Assert.Equal("4-7#1", _share.Fetch("a").Result);
        _share.Acknowledge("a", 4, 7, Accept);
        Assert.Equal(("4: 4-7 Acknowledged#1", 0), (_share.Stored, _share.Lag));
    }

    [Fact]
    public void Log_start_beyond_all_acquired_records_moves_the_stored_start_offset()
    {
        _share.Fetch("a");
        _share.Append(4);
        _share.Logs.OnShard(() => _share.Topic.DeleteRecords(8));
        Assert.Null(_share.Fetch("b").Result);
        Assert.Equal(("8: 8-8 Available#0", 0), (_share.Stored, _share.Lag));
        Assert.Equal("", _share.Acknowledge("a", 0, 3, Release).Result);
    }

    [Fact]
    public void Unacknowledged_transaction_marker_is_archived_instead_of_delivered_again()
    {
        _share.EnableDeadLetters();
        var marker = LogFixture.Marker(producerId: 7, epoch: 0, isAbort: false, baseOffset: 4);
        var lease = LogFixture.Lease(marker);
        _share.Logs.OnShard(() =>
        {
            _share.Topic.Log.AppendVerbatim(lease.Piece(0, marker.Length), _share.Host.WallMs);
            _share.Topic.Touch();
        });
        _share.Host.Pump();
        lease.Release();
        Assert.Equal("0-4#1", _share.Fetch("a").Result);
        _share.Host.Advance(LockMs + 1_000);
        Assert.Equal("0-3#2", _share.Fetch("a").Result);
        _share.Acknowledge("a", 0, 3, Accept);
        Assert.Equal((0, 0), (_share.Lag, _share.Letters.Count));
    }

    [Fact]
    public void Acknowledgement_of_deleted_records_waits_until_the_start_offset_is_stored()
    {
        _share.Fetch("a");
        _share.Append(4);
        _share.HoldsRequests = true;
        _share.Logs.OnShard(() => _share.Topic.DeleteRecords(8));
        _share.Fetch("b");
        var acknowledgement = _share.Acknowledge("a", 0, 3, Accept);
        Assert.Null(acknowledgement.Result);
        _share.Resume();
        Assert.Equal(("", "8: 8-8 Available#0"), (acknowledgement.Result, _share.Stored));
    }

    [Fact]
    public void Acknowledgement_below_an_unstored_earliest_offset_stores_that_offset_once()
    {
        _share.Call(ShareStateRequest.Initialize(_share.Key, stateEpoch: 2, startOffset: -1));
        _share.Configure("share.auto.offset.reset", "earliest");
        Assert.Equal("0-3#1", _share.Fetch("a").Result);
        _share.Logs.OnShard(() => _share.Topic.DeleteRecords(4));
        _share.ChangeLeader(_share.Topic, isLeader: true);
        _share.Fetch("b");
        Assert.Equal(("", "4: "), (_share.Acknowledge("a", 0, 3, Accept).Result, _share.Stored));

        _share.HoldsRequests = true;
        Assert.Equal("", _share.Acknowledge("a", 0, 3, Accept).Result);
        Assert.Empty(_share.Held);
    }

    [Fact]
    [ConfigKey("share.partition.max.record.locks")]
    public void Exact_mode_stops_at_the_lock_limit()
    {
        _share.Configure("share.partition.max.record.locks", "100");
        Enumerable.Range(0, 10).ToList().ForEach(_ => _share.Append(15));
        Assert.Equal("0-99#1", _share.Fetch("a", isExact: true).Result);
        var waiting = _share.Fetch("b", isExact: true);
        _share.Acknowledge("a", 0, 9, Accept);
        Assert.Equal("100-109#1", waiting.Result);
    }

    [Fact]
    public void Waiting_fetches_are_served_in_order_of_arrival()
    {
        _share.Fetch("a");
        var waiting = ((string[])["b", "c", "d"]).Select(member => _share.Fetch(member)).ToList();
        _share.Append(1);
        _share.Append(1);
        Assert.Equal(["4-4#1", "5-5#1", null], waiting.Select(call => call.Result));
    }

    [Fact]
    public void Fetch_waits_for_its_minimum_size_until_its_timeout()
    {
        var call = _share.Fetch("a", minBytes: 10_000, maxWaitMs: 100);
        _share.Host.Advance(99);
        Assert.Null(call.Result);
        _share.Host.Advance(1);
        Assert.Equal("0-3#1", call.Result);
    }

    [Fact]
    public void Fetch_keeps_waiting_while_the_coordinator_is_unavailable()
    {
        _share.HoldsRequests = true;
        var waiting = _share.Fetch("a");
        _share.HoldsRequests = false;
        _share.FailHeld();
        Assert.Null(waiting.Result);
        _share.Host.Advance(1_000);
        Assert.Equal("0-3#1", waiting.Result);
    }

    [Fact]
    [ConfigKey("share.auto.offset.reset")]
    public void Latest_offset_is_stored_before_the_first_delivery_so_that_a_new_leader_skips_nothing()
    {
        using var share = new ShareFixture(startOffset: -1);
        var waiting = share.Fetch("a");
        Assert.Equal("4: 4-4 Available#0", share.Stored);
        share.Append(2);
        Assert.Equal("4-5#1", waiting.Result);
        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal("4-5#1", share.Fetch("a").Result);
    }

    [Theory]
    [InlineData("fixed", new[] { 1_000, 1_000, 1_000 }), InlineData("exponential", new[] { 1_000, 2_000, 3_000 })]
    [ConfigKey("share.release.backoff.mode"), ConfigKey("share.release.backoff.ms"), ConfigKey("share.release.backoff.max.ms")]
    public void Released_record_returns_after_its_back_off_and_does_not_hold_up_others(string mode, int[] delaysMs)
    {
        _share.Configure("share.release.backoff.mode", mode);
        _share.Configure("share.release.backoff.ms", "1000");
        _share.Configure("share.release.backoff.max.ms", "3000");
        _share.Fetch("a", maxRecords: 1, isExact: true);
        _share.Fetch("b");
        foreach (var (index, delayMs) in delaysMs.Index())
        {
            _share.Acknowledge("a", 0, 0, Release);
            _share.Append(1);
            Assert.Equal($"{index + 4}-{index + 4}#1", _share.Fetch("b").Result);
            var waiting = _share.Fetch("a");
            _share.Host.Advance((delayMs * 8 / 10) - 1);
            Assert.Null(waiting.Result);
            _share.Host.Advance((delayMs * 4 / 10) + 1);
            Assert.Equal($"0-0#{index + 2}", waiting.Result);
        }
    }

    [Fact]
    public void Dead_letter_is_written_between_two_stored_states_and_resumed_by_a_new_leader()
    {
        _share.EnableDeadLetters();
        _share.Fetch("a");
        _share.HoldsRequests = true;
        _share.Acknowledge("a", 0, 1, Reject);
        Assert.Empty(_share.Letters);
        _share.Resume();
        var first = _share.Letters.Dequeue();
        _share.ChangeLeader(_share.Topic, isLeader: true);
        first.Done(0);
        Assert.Equal(("2-3#1", "0: 0-1 Archiving#1"), (_share.Fetch("a").Result, _share.Stored));
        var second = _share.Letters.Dequeue();
        Assert.Equal([new DeadLetterRange(0, 1, 1, IsRejected: true)], second.Letters.Ranges);
        second.Done(2);
        _share.Host.Pump();
        Assert.Equal("0: 0-1 Archived#1", _share.Stored);
    }

    // The writer gives up while the replica is suspended, and its result can arrive after the suspension.
    [Fact]
    public void Dead_letter_is_written_again_after_a_short_suspension()
    {
        _share.EnableDeadLetters();
        _share.Fetch("a");
        _share.Acknowledge("a", 0, 3, Reject);
        _share.Logs.OnShard(() =>
        {
            _share.Topic.TrySuspend(new(Barnabas.Base.ErrorCode.KafkaStorageError, "no space"));
            _share.Letters.Dequeue().Done(0);
            _share.Topic.Resume();
        });
        _share.Fetch("a");
        Assert.Equal("0: 0-3 Archiving#1", _share.Stored);
        Assert.Equal([new DeadLetterRange(0, 3, 1, IsRejected: true)], _share.Letters.Dequeue().Letters.Ranges);
    }

    [Fact]
    public void Dead_letter_topic_is_ignored_below_share_version_2()
    {
        _share.Configure("errors.deadletterqueue.topic.name", "dlq.t");
        _share.Fetch("a");
        _share.Acknowledge("a", 0, 3, Reject);
        Assert.Equal(("0: 0-3 Archived#1", 0), (_share.Stored, _share.Letters.Count));
    }

    [Fact]
    public void Session_beyond_the_limit_fails_after_its_wait_and_a_closed_session_frees_its_slot()
    {
        using var share = new ShareFixture(maxSessions: 1);
        share.Fetch("a");
        var rejected = share.Fetch("b", maxWaitMs: 500);
        Assert.Null(rejected.Result);
        share.Host.Advance(500);
        Assert.Equal($"{ErrorCode.ShareSessionLimitReached}", rejected.Result);
        share.Disconnect("a");
        Assert.Equal("0-3#2", share.Fetch("c").Result);
    }

    [Fact]
    public void Group_without_sessions_leaves_no_partition_and_no_timer()
    {
        _share.Fetch("a");
        var waiting = _share.Fetch("b");
        _share.Disconnect("b");
        _share.Disconnect("a");
        Assert.Equal(("", "0: 0-3 Available#1"), (waiting.Result, _share.Stored));
        Assert.Null(_share.Shard.Find(Group));
        Assert.Equal(0, _share.Shard.Loop.Timers.Count);
    }
}
