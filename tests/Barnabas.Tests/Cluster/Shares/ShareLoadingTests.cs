using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>The start offset of a share partition, and stored state that does not match the log or cannot be stored.</summary>
public sealed class ShareLoadingTests
{
    [Theory]
    [InlineData("latest", false), InlineData("latest", true), InlineData("by_duration:PT0S", false)]
    public void Start_offset_of_a_fetch_without_records_outlasts_its_session(string reset, bool endsDuringLoad)
    {
        using var share = new ShareFixture(startOffset: -1);
        share.Configure("share.auto.offset.reset", reset);
        share.Host.Advance(60_000);
        share.HoldsRequests = endsDuringLoad;
        share.Fetch("a", maxWaitMs: 0);
        share.Disconnect("a");
        share.Append(1);
        if (endsDuringLoad)
        {
            share.Resume();
        }

        Assert.Equal("4: 4-4 Available#0", share.Stored);
        Assert.Equal("4-4#1", share.Fetch("a").Result);
    }

    [Fact]
    public void Load_without_a_session_ends_when_the_coordinator_is_unavailable()
    {
        using var share = new ShareFixture { HoldsRequests = true };
        share.Fetch("a");
        share.Disconnect("a");
        share.FailHeld();
        Assert.Null(share.Shard.Find(ShareFixture.Group));
    }

    // The log has four records at the election. The earlier leader had more.
    [Theory]
    [InlineData(10, 10, 0, "4-4#1"), InlineData(10, 10, 15, "4-19#1"), InlineData(0, 2, 15, "0-1#1 4-19#1")]
    public void State_of_lost_records_is_discarded_even_if_the_log_has_grown_again(int start, int finished, int appended, string expected)
    {
        using var share = new ShareFixture();
        Store(share, start, new StoredRange(finished, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(appended + 1);
        Assert.Equal(expected, share.Fetch("a").Result);
        Assert.Contains("beyond offset 4", Assert.Single(share.Reports));

        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal(expected, share.Fetch("a").Result);
        Assert.Single(share.Reports);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void State_of_lost_records_is_discarded_after_further_elections(bool isAutomatic)
    {
        using var share = new ShareFixture { AllowsUncleanElection = isAutomatic };
        Store(share, 10, new StoredRange(10, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true, epochs: isAutomatic ? 1 : 2);
        share.Append(16);
        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal("4-19#1", share.Fetch("a").Result);
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public void Loss_is_found_after_an_interrupted_load(int completedRequests)
    {
        using var share = new ShareFixture();
        Store(share, 10, new StoredRange(10, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        StartLoad(share, completedRequests);
        share.Disconnect("a");
        share.FailHeld();
        share.HoldsRequests = false;
        Assert.Equal("4-19#1", share.Fetch("a").Result);
    }

    [Theory]
    [InlineData(3, 2), InlineData(5, 2), InlineData(5, 3)]
    public void Late_write_of_a_deposed_leader_does_not_restore_the_state_of_lost_records(int lastFinished, int completedRequests)
    {
        using var share = new ShareFixture();
        Store(share, 0, new StoredRange(0, lastFinished, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        var fetch = StartLoad(share, completedRequests);
        Store(share, 6, new StoredRange(6, 10, DeliveryState.Acknowledged, 1));
        share.Resume();
        Assert.Equal("4-19#1", fetch.Result);
        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal("4-19#1", share.Fetch("a").Result);
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public void Late_write_during_the_load_after_an_initialization_is_discarded(int completedRequests)
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        var write = new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
        {
            StateEpoch = 1,
            LeaderEpoch = share.Topic.State.LeaderEpoch,
            StartOffset = 11,
        };
        share.Call(ShareStateRequest.Read(share.Key, write.LeaderEpoch));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        share.Call(ShareStateRequest.Initialize(share.Key, 1, 4));
        var fetch = StartLoad(share, completedRequests);
        Assert.Equal(ErrorCode.None, share.Call(write).Error);
        share.Resume();
        Assert.Equal("4-19#1", fetch.Result);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, share.Call(write).Error);
    }

    [Theory]
    [InlineData(true, 0), InlineData(true, 1), InlineData(true, 2), InlineData(false, 0), InlineData(false, 1), InlineData(false, 2)]
    public void Late_write_during_an_interrupted_load_is_discarded(bool followsInitialization, int laterRequests)
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        var write = new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
        {
            StateEpoch = 1,
            LeaderEpoch = share.Topic.State.LeaderEpoch,
            StartOffset = 6,
            Ranges = [new(6, 10, DeliveryState.Acknowledged, 1)],
        };
        share.Call(ShareStateRequest.Read(share.Key, write.LeaderEpoch));
        share.Call(followsInitialization ? write : write with { StartOffset = 4, Ranges = [] });
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        StartLoad(share, completedRequests: followsInitialization ? 3 : 2);
        Assert.Equal("4: ", share.Stored);
        Assert.Equal(ErrorCode.None, share.Call(write).Error);
        for (var i = 0; i < laterRequests; i++)
        {
            var (request, done) = share.Held.Dequeue();
            share.Submit(request, done);
            share.Host.Pump();
        }

        share.Disconnect("a");
        share.FailHeld();
        share.HoldsRequests = false;
        Assert.Equal("4-19#1", share.Fetch("a").Result);
    }

    [Fact]
    public void First_write_of_a_deposed_leader_during_a_load_is_not_taken_for_the_offset_of_an_administrator()
    {
        using var share = new ShareFixture();
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 1, startOffset: 4));
        share.ChangeLeader(share.Topic, isLeader: true);
        var deposedEpoch = share.Topic.State.LeaderEpoch;
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        var fetch = StartLoad(share, completedRequests: 2);
        share.Call(ShareStateRequest.Read(share.Key, deposedEpoch));
        var write = new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
        {
            StateEpoch = 1,
            LeaderEpoch = deposedEpoch,
            StartOffset = 11,
        };
        Assert.Equal(ErrorCode.None, share.Call(write).Error);
        share.Resume();
        Assert.Equal("4-19#1", fetch.Result);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Failed_initialization_is_repeated_unless_a_successor_has_loaded_the_state(bool hasSuccessor)
    {
        using var share = new ShareFixture();
        Store(share, 10, new StoredRange(10, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        var fetch = StartLoad(share, completedRequests: 2);
        var initialization = share.Held.Peek().Request;
        if (hasSuccessor)
        {
            var epoch = share.Topic.State.LeaderEpoch + 1;
            share.Call(initialization);
            share.Call(ShareStateRequest.Read(share.Key, epoch));
            share.Call(
                new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
                {
                    StateEpoch = 1,
                    LeaderEpoch = epoch,
                    StartOffset = 15,
                }
            );
        }

        share.HoldsRequests = false;
        share.FailHeld();
        share.Host.Advance(1_000);
        Assert.Equal(hasSuccessor ? ("15: ", "NotLeaderOrFollower") : ("4: ", "4-19#1"), (share.Stored, fetch.Result));
        Assert.True(initialization.IsAbandoned?.Invoke());
    }

    [Fact]
    public void Leader_whose_session_may_have_expired_discards_no_state()
    {
        using var share = new ShareFixture();
        Store(share, 10, new StoredRange(10, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        var stored = share.Stored;
        share.HasValidSession = false;
        var fetch = share.Fetch("a");
        Assert.Equal(stored, share.Stored);
        Assert.Equal("NotLeaderOrFollower", fetch.Result);
        Assert.Empty(share.Reports);

        share.HasValidSession = true;
        Assert.Equal("4-19#1", share.Fetch("a").Result);
        Assert.Single(share.Reports);
    }

    [Fact]
    public void Failed_initialization_is_not_repeated_after_the_session_may_have_expired()
    {
        using var share = new ShareFixture();
        Store(share, 10, new StoredRange(10, 10, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        var stored = share.Stored;
        var fetch = StartLoad(share, completedRequests: 2);
        (share.HasValidSession, share.HoldsRequests) = (false, false);
        share.FailHeld();
        share.Host.Advance(1_000);
        Assert.Equal((stored, "NotLeaderOrFollower"), (share.Stored, fetch.Result));
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public void Seek_during_a_load_is_not_mistaken_for_a_loss(int completedRequests)
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Call(ShareStateRequest.Read(share.Key, share.Topic.State.LeaderEpoch));
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Append(16);
        StartLoad(share, completedRequests);
        share.Disconnect("a");
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 2, startOffset: 10));
        share.Resume();
        Assert.Equal("10-19#1", share.Fetch("a").Result);
    }

    [Fact]
    public void State_that_the_previous_leader_stores_after_the_summary_is_kept()
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        var epoch = share.Topic.State.LeaderEpoch;
        share.Append(4);
        share.ChangeLeader(share.Topic, isLeader: true);
        var fetch = StartLoad(share, completedRequests: 1);
        share.Call(ShareStateRequest.Read(share.Key, epoch));
        share.Call(
            new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
            {
                StateEpoch = 1,
                LeaderEpoch = epoch,
                Ranges = [new(0, 6, DeliveryState.Acknowledged, 1)],
            }
        );
        share.Resume();
        Assert.Equal("7-7#1", fetch.Result);
    }

    // With the second epoch change, the log's epochs have a gap, as they have after a restart.
    [Theory]
    [InlineData(1, false), InlineData(2, false), InlineData(2, true)]
    public void State_that_one_leader_stored_over_several_epochs_is_kept_by_the_next_leader(int changes, bool allowsUncleanElection)
    {
        using var share = new ShareFixture { AllowsUncleanElection = allowsUncleanElection };
        share.Fetch("a");
        for (var i = 0; i < changes; i++)
        {
            share.ChangeLeader(share.Topic, isLeader: true, epochs: 1);
            share.Fetch("a", maxWaitMs: 0);
        }

        share.Append(4);
        share.Fetch("a");
        Assert.Equal("", share.Acknowledge("a", 0, 6, AcknowledgeType.Accept).Result);
        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal("7-7#1", share.Fetch("a").Result);
        Assert.Empty(share.Reports);
    }

    [Fact]
    public void State_of_a_leader_that_kept_its_first_epoch_is_kept()
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true, epochs: 1);
        share.Append(4);
        Store(share, 0, new StoredRange(0, 6, DeliveryState.Acknowledged, 1));
        share.ChangeLeader(share.Topic, isLeader: true);
        Assert.Equal("7-7#1", share.Fetch("a").Result);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void State_that_a_later_leader_stored_with_the_epoch_of_a_seek_is_kept(bool changesLeader)
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        var epoch = share.Topic.State.LeaderEpoch;
        share.Append(4);
        share.Call(ShareStateRequest.Read(share.Key, epoch));
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 2, startOffset: 5));
        share.Call(
            new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
            {
                StateEpoch = 2,
                LeaderEpoch = epoch,
                StartOffset = 5,
                Ranges = [new(5, 6, DeliveryState.Acknowledged, 1)],
            }
        );
        if (changesLeader)
        {
            share.ChangeLeader(share.Topic, isLeader: true);
        }

        // A Kafka coordinator does not store a leader's epoch a second time, so its summaries still have the epoch 0.
        var fetch = StartLoad(share, completedRequests: 0);
        while (share.Held.TryDequeue(out var held))
        {
            held.Done(share.Call(held.Request) with { LeaderEpoch = 0 });
            share.Host.Pump();
        }

        Assert.Equal("7-7#1", fetch.Result);
        Assert.Empty(share.Reports);
    }

    [Fact]
    public void Seek_takes_effect_while_a_dead_letter_is_retried()
    {
        using var share = new ShareFixture();
        share.EnableDeadLetters();
        share.Fetch("a");
        share.Acknowledge("a", [new(0, 0, AcknowledgeType.Reject), new(1, 3, AcknowledgeType.Accept)]);
        share.Disconnect("a");
        share.Append(1);
        Assert.Equal("4-4#1", share.Fetch("a").Result);
        share.Disconnect("a");
        Assert.Single(share.Letters);

        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 2, startOffset: 1));
        Assert.Equal("NotLeaderOrFollower", share.Fetch("a").Result);
        Assert.Equal("1-4#1", share.Fetch("a").Result);
        Assert.True(share.Letters.Dequeue().Letters.IsAbandoned());
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Group_that_is_recreated_while_a_dead_letter_is_retried_gets_no_old_state(bool isLetterWritten)
    {
        using var share = new ShareFixture();
        share.EnableDeadLetters();
        share.Fetch("a");
        share.Acknowledge("a", [new(0, 2, AcknowledgeType.Accept), new(3, 3, AcknowledgeType.Reject)]);
        share.Disconnect("a");
        share.Call(new ShareStateRequest(ApiKey.DeleteShareGroupState, share.Key));
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 1, startOffset: 0));
        if (isLetterWritten)
        {
            share.Letters.Dequeue().Done(1);
            share.Host.Pump();
        }
        else
        {
            Assert.Equal("NotLeaderOrFollower", share.Fetch("a").Result);
        }

        Assert.Equal("0-3#1", share.Fetch("a").Result);
    }

    [Fact]
    public void State_is_kept_over_an_epoch_change_of_the_same_leader_and_after_a_seek()
    {
        using var share = new ShareFixture();
        share.ChangeLeader(share.Topic, isLeader: true);
        share.Fetch("a");
        share.ChangeLeader(share.Topic, isLeader: true, epochs: 1);
        share.Append(4);
        share.Fetch("a");
        share.Acknowledge("a", 0, 6, AcknowledgeType.Accept);
        share.Disconnect("a");
        Assert.Equal("7-7#2", share.Fetch("a").Result);

        share.Disconnect("a");
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 2, startOffset: 6));
        Assert.Equal("6-7#1", share.Fetch("a").Result);
        Assert.Empty(share.Reports);
    }

    [Fact]
    public void Impossible_stored_ranges_do_not_stop_the_delivery()
    {
        using var share = new ShareFixture();
        Store(
            share,
            0,
            new(-5, 0, (DeliveryState)9, -3),
            new(3, 2, DeliveryState.Archived, 1),
            new(1, 1, DeliveryState.Acquired, 1),
            new(3, long.MaxValue, DeliveryState.Acknowledged, 1)
        );
        Assert.Equal("0-0#1 1-1#2 2-2#1", share.Fetch("a").Result);
    }

    [Fact]
    public void Stored_state_of_an_unknown_version_fails_only_the_load()
    {
        var codec = new ShareStateCodec();
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(new BatchOptions());
        codec.Write(new(new("g", new Uuid(1, 1), 0), new ShareState(1, 0, 0, 0, [])), nowMs: 0, batch);
        batch.End();
        var stored = bytes.Written.ToArray();
        Assert.Throws<MalformedException>(() =>
        {
            RecordBatchHeader.TryRead(stored, out var header);
            new RecordReader(stored, header).TryRead(out var record);
            stored.AsSpan().Overlaps(record.Value.Span, out var valueAt);
            stored[valueAt] = 1;
            codec.Read(record, header);
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Huge_batch_is_acquired_in_parts_whose_state_can_be_stored()
    {
        const int Count = 60_000;
        using var share = new ShareFixture(Count, config: new ShareCoordinatorConfig(UpdatesPerSnapshot: 0), segmentBytes: 8 << 20);
        for (var first = 0; first < Count; )
        {
            var acquired = share.Fetch("a").Result!.Split('-', '#').Select(int.Parse).ToArray();
            Assert.Equal((first, 1), (acquired[0], acquired[2]));
            var alternating = Enumerable
                .Range(first, acquired[1] - first + 1)
                .Select(offset => new AcknowledgedRange(offset, offset, offset % 2 == 0 ? AcknowledgeType.Accept : AcknowledgeType.Reject));
            Assert.Equal("", share.Acknowledge("a", [.. alternating]).Result);
            first = acquired[1] + 1;
        }

        Assert.Equal(0, share.Lag);
    }

    /// <summary>Starts a fetch, completes some requests of its load, and holds the next one.</summary>
    private static ShareFixture.TestCall StartLoad(ShareFixture share, int completedRequests)
    {
        share.HoldsRequests = true;
        var fetch = share.Fetch("a");
        for (var i = 0; i < completedRequests; i++)
        {
            var (request, done) = share.Held.Dequeue();
            share.Submit(request, done);
            share.Host.Pump();
        }

        return fetch;
    }

    private static void Store(ShareFixture share, long startOffset, params StoredRange[] ranges) =>
        Assert.Equal(
            ErrorCode.None,
            share
                .Call(
                    new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
                    {
                        StateEpoch = 1,
                        StartOffset = startOffset,
                        DeliveryCompleteCount = 0,
                        Ranges = ranges,
                    }
                )
                .Error
        );
}
