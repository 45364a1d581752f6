using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Transactions;

/// <summary>Tests InitProducerId in every state of a transactional ID.</summary>
public sealed class InitProducerIdStateTests
{
    private readonly TransactionFixture _fixture = new();

    [Fact]
    public void New_id_gets_epoch_0_and_each_further_init_bumps_the_epoch()
    {
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a").Result));
        Assert.Equal((1000, 1), GetIdAndEpoch(_fixture.Init("a").Result));
        Assert.Equal((1001, 0), GetIdAndEpoch(_fixture.Init("b").Result));
        Assert.Equal("Empty", _fixture.GetState("a"));
    }

    [Fact]
    public void New_id_gets_a_new_producer_id_regardless_of_the_request() =>
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a", producerId: 55, epoch: 3).Result));

    [Fact]
    public void Concurrent_inits_of_a_new_id_get_the_same_producer_id()
    {
        _fixture.AutoIds = false;
        var (first, second) = (_fixture.Init("a"), _fixture.Init("a"));
        Assert.False(first.HasValue || second.HasValue);
        _fixture.SupplyProducerId();
        _fixture.SupplyProducerId();
        Assert.Equal((1000, 0), GetIdAndEpoch(first.Result));
        Assert.Equal((1000, 1), GetIdAndEpoch(second.Result));
    }

    [Fact]
    public void Init_fails_with_a_retriable_error_if_no_producer_id_is_available()
    {
        _fixture.AutoIds = false;
        var pending = _fixture.Init("a");
        _fixture.SupplyProducerId(ErrorCode.CoordinatorLoadInProgress);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, pending.Result.ErrorCode);
        Assert.Empty(_fixture.Log.Records);
    }

    [Fact]
    public void Unloading_fails_waiting_inits_and_ignores_late_producer_ids()
    {
        _fixture.AutoIds = false;
        var pending = _fixture.Init("a");
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(ErrorCode.NotCoordinator, pending.Result.ErrorCode);
        _fixture.SupplyProducerId();
        _fixture.Load();
        Assert.Empty(_fixture.Log.Records);
        _fixture.Init("a");
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        _fixture.SupplyProducerId();
        Assert.Empty(_fixture.Log.Records);
    }

    [Fact]
    public void Init_with_the_current_epoch_bumps_it_once_even_if_retried()
    {
        _fixture.Init("a");
        Assert.Equal((1000, 1), GetIdAndEpoch(_fixture.Init("a", 1000, 0).Result));
        Assert.Equal((1000, 1), GetIdAndEpoch(_fixture.Init("a", 1000, 0).Result));
        Assert.Equal((1000, 2), GetIdAndEpoch(_fixture.Init("a", 1000, 1).Result));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1000, 0).Result.ErrorCode);
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1000, 3).Result.ErrorCode);
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1001, 2).Result.ErrorCode);
    }

    [Fact]
    public void Init_without_an_epoch_fences_the_previous_producer()
    {
        _fixture.Init("a");
        _fixture.Init("a");
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1000, 0).Result.ErrorCode);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1)]
    [InlineData(0)]
    public void Init_aborts_an_ongoing_transaction_and_fences_its_producer(short level)
    {
        _fixture.Level = level;
        var client = level == 2 ? (short)2 : (short)0;
        _fixture.Init("a");
        _fixture.AutoMarkers = false;
        Assert.Equal(ErrorCode.None, _fixture.Add("a", 1000, 0, client, 0, 1));
        Assert.Equal(ErrorCode.ConcurrentTransactions, _fixture.Init("a").Result.ErrorCode);
        Assert.Equal("PrepareAbort", _fixture.GetState("a"));
        Assert.Equal(ErrorCode.ConcurrentTransactions, _fixture.Init("a").Result.ErrorCode);

        var order = _fixture.CompleteMarkers();
        Assert.False(order.IsCommit);
        Assert.Equal((1000L, 1, 7), (order.ProducerId, (int)order.Epoch, order.CoordinatorEpoch));
        Assert.Equal((client, 2), (order.TransactionVersion, order.Partitions.Count));
        Assert.Equal("CompleteAbort", _fixture.GetState("a"));
        Assert.Equal((1000, 2), GetIdAndEpoch(_fixture.Init("a").Result));
    }

    [Fact]
    public void Producer_that_reinitializes_gets_the_epoch_of_its_abort()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 2, 0);
        Assert.Equal(ErrorCode.ConcurrentTransactions, _fixture.Init("a", 1000, 0).Result.ErrorCode);
        Assert.Equal((1000, 1), GetIdAndEpoch(_fixture.Init("a", 1000, 0).Result));
    }

    [Fact]
    public void Below_transaction_version_2_an_aborted_producer_stays_fenced()
    {
        _fixture.Level = 1;
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 0, 0);
        Assert.Equal(ErrorCode.ConcurrentTransactions, _fixture.Init("a", 1000, 0).Result.ErrorCode);
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1000, 0).Result.ErrorCode);
    }

    [Fact]
    public void Init_with_a_wrong_producer_id_aborts_nothing()
    {
        _fixture.Init("a");
        _fixture.Add("a", 1000, 0, 2, 0);
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 1001, 0).Result.ErrorCode);
        Assert.Equal("Ongoing", _fixture.GetState("a"));
    }

    [Fact]
    public void Epoch_exhaustion_assigns_a_new_producer_id_that_a_retry_also_receives()
    {
        _fixture.LoadRecord("a", Value(TransactionState.CompleteCommit, short.MaxValue - 1));
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a", 5, short.MaxValue - 1).Result));
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a", 5, short.MaxValue - 1).Result));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 5, 7).Result.ErrorCode);
        Assert.Equal((1000, 1), GetIdAndEpoch(_fixture.Init("a").Result));
    }

    [Fact]
    public void Fenced_producer_cannot_obtain_the_new_producer_id()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Empty, TransactionValue.MaxIssuedEpoch));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 5, 3).Result.ErrorCode);
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a", 5, TransactionValue.MaxIssuedEpoch).Result));
        Assert.Equal(ErrorCode.ProducerFenced, _fixture.Init("a", 5, 0).Result.ErrorCode);
    }

    [Fact]
    public void Init_clears_the_partitions_of_the_previous_transaction()
    {
        _fixture.LoadRecord("a", Value(TransactionState.CompleteCommit, 4, 1));
        _fixture.Init("a");
        Assert.Empty(_fixture.Describe("a").Topics);
    }

    [Fact]
    public void Fencing_epoch_is_never_assigned_to_a_producer()
    {
        _fixture.LoadRecord("a", Value(TransactionState.Ongoing, short.MaxValue - 1, 0));
        Assert.Equal(ErrorCode.ConcurrentTransactions, _fixture.Init("a").Result.ErrorCode);
        Assert.Equal(short.MaxValue, _fixture.Written.Single().Epoch);
        Assert.Equal((1000, 0), GetIdAndEpoch(_fixture.Init("a").Result));
    }

    [Theory]
    [InlineData(0, ErrorCode.InvalidTransactionTimeout)]
    [InlineData(-1, ErrorCode.InvalidTransactionTimeout)]
    [InlineData(900_001, ErrorCode.InvalidTransactionTimeout)]
    [InlineData(900_000, ErrorCode.None)]
    [InlineData(1, ErrorCode.None)]
    public void Transaction_timeout_is_validated(int timeoutMs, ErrorCode expected)
    {
        var request = new InitProducerIdRequest { TransactionalId = "a", TransactionTimeoutMs = timeoutMs };
        var operation = new Barnabas.Cluster.Transactions.Requests.InitProducerIdOperation(request, _ => { });
        Assert.Equal(expected, operation.Precheck(new TransactionConfig()));
    }

    [Theory]
    [InlineData(ErrorCode.NotEnoughReplicas, ErrorCode.CoordinatorNotAvailable)]
    [InlineData(ErrorCode.NotLeaderOrFollower, ErrorCode.NotCoordinator)]
    [InlineData(ErrorCode.MessageTooLarge, ErrorCode.UnknownServerError)]
    public void Failed_append_changes_nothing(ErrorCode log, ErrorCode expected)
    {
        _fixture.Log.Fails = new StateLogAppend(log, -1);
        Assert.Equal(expected, _fixture.Init("a").Result.ErrorCode);
        Assert.Equal(ErrorCode.TransactionalIdNotFound, _fixture.Describe("a").ErrorCode);
    }

    [Fact]
    public void Response_waits_until_the_record_is_committed()
    {
        _fixture.AutoCommit = false;
        var first = _fixture.Init("a");
        Assert.False(first.HasValue);
        _fixture.Commit();
        Assert.Equal((1000, 0), GetIdAndEpoch(first.Result));
    }

    internal static TransactionValue Value(TransactionState state, short epoch, params int[] partitions) =>
        new()
        {
            ProducerId = 5,
            PreviousProducerId = 5,
            Epoch = epoch,
            TimeoutMs = 60_000,
            State = state,
            Partitions = PartitionList.From(TransactionFixture.At(partitions)),
            LastUpdateMs = 1_000_000_000,
            StartMs = 1_000_000_000,
            ClientVersion = 2,
        };

    private static (long ProducerId, int Epoch) GetIdAndEpoch(InitProducerIdResponse response)
    {
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return (response.ProducerId, response.ProducerEpoch);
    }
}
