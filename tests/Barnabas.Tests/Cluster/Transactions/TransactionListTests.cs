using Barnabas.Base;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Transactions;

using static InitProducerIdStateTests;

/// <summary>Tests ListTransactions, DescribeTransactions and the records of the transaction log.</summary>
public sealed class TransactionListTests
{
    private readonly TransactionFixture _fixture = new();

    [Fact]
    public void State_producer_id_duration_and_name_filters_are_combined()
    {
        _fixture.Init("a");
        _fixture.Init("b");
        _fixture.Init("c");
        _fixture.Add("a", 1000, 0, 2, 0);
        _fixture.Advance(100);
        _fixture.Add("b", 1001, 0, 2, 0);
        Assert.Equal(["a", "b", "c"], List(new()));
        Assert.Equal(["a", "b"], List(new() { StateFilters = ["Ongoing", "nonsense"] }));
        Assert.Equal([], List(new() { StateFilters = ["ongoing"] }));
        Assert.Equal([], List(new() { StateFilters = ["Dead"] }));
        Assert.Equal(["b", "c"], List(new() { ProducerIdFilters = [1001, 1002, 77] }));
        Assert.Equal(["a"], List(new() { StateFilters = ["Ongoing"], DurationFilter = 50 }));
        Assert.Equal(["b"], List(new() { ProducerIdFilters = [1000, 1001] }, id => id != "a"));
    }

    [Fact]
    public void Description_contains_every_field()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, 4, 3, 1));
        var described = _fixture.Describe("a");
        Assert.Equal(
            (ErrorCode.None, "Ongoing", 60_000, 1_000_000_000L, 5L, (short)4),
            (
                described.ErrorCode,
                described.TransactionState,
                described.TransactionTimeoutMs,
                described.TransactionStartTimeMs,
                described.ProducerId,
                described.ProducerEpoch
            )
        );
        Assert.Equal([1, 3], described.Topics.Single().Partitions);
        Assert.Equal(ErrorCode.TransactionalIdNotFound, _fixture.Describe("b").ErrorCode);
    }

    [Fact]
    public void Every_field_except_the_last_epoch_round_trips_through_the_log()
    {
        var value = Value(TransactionState.PrepareAbort, 4, 3, 1) with
        {
            PreviousProducerId = 3,
            NextProducerId = 9,
            LastEpoch = 3,
            StartMs = 17,
            LastUpdateMs = 18,
            TimeoutMs = 19,
        };
        var read = RoundTrip(new TransactionRecord("a", value)).Value!;
        Assert.Equal(value.Partitions.All, read.Partitions.All);
        Assert.Equal(value with { LastEpoch = -1, Partitions = PartitionList.Empty }, read with { Partitions = PartitionList.Empty });

        var old = RoundTrip(new TransactionRecord("a", value, Version: 0)).Value!;
        Assert.Equal((-1L, -1L, 0), (old.PreviousProducerId, old.NextProducerId, (int)old.ClientVersion));
        Assert.Null(RoundTrip(new TransactionRecord("a", null)).Value);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(1, 1)]
    [InlineData(0, 0)]
    public void Record_version_follows_the_current_feature_level(short level, short version)
    {
        _fixture.Level = level;
        _fixture.Init("a");
        Assert.Equal(version, _fixture.Log.Records.Single().Version);
    }

    [Fact]
    public void Reload_restores_the_same_state()
    {
        _fixture.Init("a");
        _fixture.Init("b");
        _fixture.Add("a", 1000, 0, 2, 0, 5);
        _fixture.Add("b", 1001, 0, 2, 1);
        _fixture.End("b", 1001, 0, commit: true);
        var before = new[] { _fixture.Describe("a"), _fixture.Describe("b") }
            .Select(state => MessageCodec.Encode(ToResponse(state), 0))
            .ToList();
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        var after = new[] { _fixture.Describe("a"), _fixture.Describe("b") }
            .Select(state => MessageCodec.Encode(ToResponse(state), 0))
            .ToList();
        Assert.Equal(before, after);
    }

    private static DescribeTransactionsResponse ToResponse(DescribeTransactionsResponse.TransactionStateData state) =>
        new() { TransactionStates = [state] };

    private TransactionRecord RoundTrip(TransactionRecord record) => _fixture.Log.RoundTrip([record], 1).Single();

    private List<string> List(ListTransactionsRequest request, Predicate<string>? matches = null) =>
        [.. _fixture.List(request, matches).TransactionStates.Select(state => state.TransactionalId)];
}
