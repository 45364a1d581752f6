using Barnabas.Base;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests which batches count as successors of a failed one.</summary>
public sealed class FailedBatchesTests
{
    private static readonly ProduceTarget Target = new(1, new Uuid(1, 1), "t", 0);
    private readonly FailedBatches _failed = new();

    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, true)]
    public void Failure_holds_back_only_later_batches_of_its_connection_partition_and_epoch_until_its_retry(bool hasId, bool hasName)
    {
        var known = Target with { TopicId = hasId ? Target.TopicId : default, TopicName = hasName ? "t" : null };
        _failed.Add(known, Header(5), ErrorCode.NotLeaderOrFollower);
        _failed.Add(Target, Header(6), ErrorCode.NotEnoughReplicas);
        Assert.True(_failed.TryAdmit(Target with { ConnectionId = 2 }, Header(6)));
        Assert.True(_failed.TryAdmit(Target with { TopicId = new Uuid(1, 2), TopicName = "u" }, Header(6)));
        Assert.True(_failed.TryAdmit(Target with { Partition = 1 }, Header(6)));
        Assert.True(_failed.TryAdmit(Target, Header(6, epoch: 1)));
        Assert.False(_failed.TryAdmit(Target, Header(6)));
        Assert.True(_failed.TryAdmit(Target, Header(5)));
        Assert.True(_failed.TryAdmit(Target, Header(7)));
    }

    [Theory, InlineData(ErrorCode.MessageTooLarge), InlineData(ErrorCode.CorruptMessage)]
    public void Invalid_batch_is_not_remembered(ErrorCode error)
    {
        _failed.Add(Target, Header(0), error);
        Assert.True(_failed.TryAdmit(Target, Header(1)));
    }

    [Fact]
    public void Outdated_failure_costs_one_retry_of_the_whole_pipeline()
    {
        _failed.Add(Target, Header(0), ErrorCode.NotLeaderOrFollower);
        foreach (var sequence in (int[])[29, 30, 31])
        {
            Assert.False(_failed.TryAdmit(Target, Header(sequence)));
            _failed.Add(Target, Header(sequence), ErrorCode.NotEnoughReplicas);
        }

        Assert.True(_failed.TryAdmit(Target, Header(29)));
    }

    [Fact]
    public void Early_rejection_of_a_later_batch_does_not_admit_the_one_before_it()
    {
        _failed.Add(Target, Header(0), ErrorCode.KafkaStorageError);
        _failed.Add(Target, Header(2), ErrorCode.KafkaStorageError);
        Assert.False(_failed.TryAdmit(Target, Header(1)));
    }

    [Fact]
    public void Oldest_failures_are_forgotten_at_the_limit()
    {
        var first = Header(0);
        for (var partition = 0; partition <= FailedBatches.MaxRemembered; partition++)
        {
            _failed.Add(Target with { Partition = partition }, first, ErrorCode.NotLeaderOrFollower);
        }

        Assert.True(_failed.TryAdmit(Target, Header(1)));
        Assert.False(_failed.TryAdmit(Target with { Partition = FailedBatches.MaxRemembered / 2 }, Header(1)));
    }

    private static RecordBatchHeader Header(int sequence, short epoch = 0)
    {
        var options = new BatchOptions
        {
            ProducerId = 7,
            ProducerEpoch = epoch,
            BaseSequence = sequence,
        };
        Assert.True(RecordBatchHeader.TryRead(PartitionServer.Batch(options, "a"), out var header));
        return header;
    }
}
