using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Compare.Workloads.Outages.Calculations;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Bench;

/// <summary>Tests how the outage benchmark turns observations into figures, with a fake clock.</summary>
public sealed class OutageCalculationTests
{
    private readonly ProbeLedger _ledger;
    private double _now;

    public OutageCalculationTests() => _ledger = new ProbeLedger(() => _now);

    [Fact]
    public void Pause_is_that_of_the_worst_partition_although_the_others_continue()
    {
        Send(until: 10);
        Send(until: 17, failingPartition: 1);
        Send(until: 30);
        Assert.Equal((new Period(8), new Period(8)), _ledger.GetPauses(5, 30));
        Assert.Equal((new Period(1), new Period(1)), _ledger.GetPauses(20, 30));
    }

    [Fact]
    public void Pause_that_lasts_to_the_end_of_the_observation_is_unfinished()
    {
        Send(until: 10);
        Send(until: 30, reads: false);
        Send(until: 40);
        Assert.Equal((new Period(1), new Period(20, IsUnfinished: true)), _ledger.GetPauses(5, 30));
        Assert.Equal(new Period(15, IsUnfinished: true), _ledger.GetPauses(15, 30).Reads);
    }

    [Fact]
    public void Record_that_is_read_again_or_altered_does_not_end_a_pause()
    {
        Send(until: 10);
        Send(until: 20, reads: false);
        for (var number = 0; number < ProbeLedger.Partitions; number++)
        {
            _ledger.OnRead(ProbeLedger.CreateValue(number));
            _ledger.OnRead($"{ProbeLedger.CreateValue(45 + number)[..^1]}x");
        }

        Assert.Equal(new Period(11, IsUnfinished: true), _ledger.GetPauses(5, 21).Reads);
    }

    [Fact]
    public void Clients_are_healthy_only_if_every_due_record_was_served()
    {
        Assert.False(_ledger.IsHealthySince(0));
        Send(until: 5, failingPartition: 2);
        Assert.False(_ledger.HasServedSince(0));
        Send(until: 20);
        Assert.True(_ledger.HasServedSince(20));
        Assert.False(_ledger.IsHealthySince(5));
        Assert.True(_ledger.IsHealthySince(6));
        Assert.Equal(5, _ledger.Failures);
    }

    [Fact]
    public void Send_without_an_acknowledgement_counts_in_the_p90_until_the_end()
    {
        Send(until: 10, failingPartition: 0);
        Assert.Equal(8, _ledger.GetP90(0, 11));
    }

    [Fact]
    public void Audit_counts_missing_and_altered_records_as_lost_and_every_further_copy_as_a_duplicate()
    {
        Send(until: 2, failingPartition: 0);
        static string[] Values(params int[] numbers) => Array.ConvertAll(numbers, ProbeLedger.CreateValue);
        Assert.Equal((0, 0), _ledger.Audit(Values(1, 2, 4, 5)));
        Assert.Equal((0, 0), _ledger.Audit(Values(0, 1, 2, 3, 4, 5)));
        Assert.Equal((2, 0), _ledger.Audit([.. Values(1, 2), $"{ProbeLedger.CreateValue(4)[..^1]}x"]));
        Assert.Equal((0, 3), _ledger.Audit(Values(0, 0, 1, 1, 1, 2, 4, 5)));
        Assert.True(ProbeLedger.CoversAllPartitions(Values(0, 4, 5)));
        Assert.False(ProbeLedger.CoversAllPartitions([.. Values(0, 3, 5), "altered"]));
    }

    [Fact]
    public void Disruption_lasts_from_the_first_failed_attempt_to_the_last()
    {
        var attempts = new AttemptLog();
        attempts.Add(0, 1, hasSucceeded: true);
        Assert.Equal(new Period(0), attempts.Disruption);
        attempts.Add(2, 5, hasSucceeded: false);
        attempts.Add(6, 7, hasSucceeded: true);
        attempts.Add(8, 12, hasSucceeded: false);
        Assert.Equal(new Period(10, IsUnfinished: true), attempts.Disruption);
        attempts.Add(13, 14, hasSucceeded: true);
        Assert.Equal(new Period(10), attempts.Disruption);
    }

    [Fact]
    public void Flipped_bit_in_any_complete_batch_invalidates_a_segment()
    {
        byte[] segment = [.. LogFixture.Batch(3, new BatchOptions()), .. LogFixture.Batch(2, new BatchOptions())];
        Assert.True(Checksums.AreValid(segment));
        segment[^4] ^= 1;
        Assert.False(Checksums.AreValid(segment));
        Assert.True(Checksums.AreValid(segment.AsSpan(..^1)));
    }

    [Theory]
    [InlineData("problem", "Broker 2 hangs", true), InlineData("note", "the ISR lacks brokers 1, 3 and 2", true)]
    [InlineData("problem", "/disk-2/data is full", true), InlineData("problem", "broker 1 lags by 2 records", false)]
    [InlineData("problem", "broker 21 is down", false), InlineData("unknown", "broker 2 did not respond", false)]
    [InlineData("note", "broker 2 has 17 partitions", false)]
    public void Doctor_names_the_node_only_with_a_new_finding_about_it(string severity, string message, bool isNamed)
    {
        var messages = DoctorFindings.Parse(["other output", $$"""{"about": "x", "finding": "{{message}}", "severity": "{{severity}}"}"""]);
        Assert.Equal(isNamed ? message : null, DoctorFindings.FindNaming(["broker 2 has 9 partitions"], messages, [2], ["/disk-2/data"]));
    }

    [Fact]
    public void Changes_of_leaders_ISRs_and_controllers_count_from_the_start_of_the_load()
    {
        static MetadataRecord Change(PartitionChangeRecord change) => new(PartitionChangeRecord.RecordType, 0, change);
        byte[] log =
        [
            .. CreateMetadataBatch(0, epoch: 1, new(PartitionRecord.RecordType, 0, new PartitionRecord { Isr = [1, 2, 3] })),
            .. CreateMetadataBatch(1, epoch: 2, Change(new() { Leader = 2, Isr = [2, 3] })),
            .. CreateMetadataBatch(2, epoch: 2, Change(new() { Isr = [2, 3, 1] })),
            .. CreateMetadataBatch(3, epoch: 3, Change(new() { Leader = 1 })),
            .. CreateMetadataBatch(4, epoch: 3, Change(new() { Isr = [1, 3] })),
        ];
        Assert.Equal((2, 2, 2), HealingEvents.CountChanges(log, offset: 1));
        Assert.Equal((1, 1, 1), HealingEvents.CountChanges(log, offset: 2));
        Assert.Equal((1, 0, 1), HealingEvents.CountChanges(log.AsSpan(..^1), offset: 2));
    }

    // After a change of the wording, the benchmark would report no demotions.
    [Fact]
    public void Broker_logs_the_phrases_that_count_as_demotions()
    {
        var source = File.ReadAllLines(Checkout.At("src/Barnabas.Broker/Healing/HealthMonitor.cs"));
        Assert.All(HealingEvents.DemotionPhrases, phrase =>
            Assert.Contains(source, line => line.Contains(phrase, StringComparison.Ordinal))
        );
        Assert.Equal(HealingEvents.DemotionPhrases.Length, HealingEvents.CountDemotions(source));
    }

    private static byte[] CreateMetadataBatch(long offset, int epoch, MetadataRecord record)
    {
        using ByteWriter value = new(),
            output = new();
        using var builder = new RecordBatchBuilder(output);
        record.Write(value);
        builder.Begin(new BatchOptions { BaseOffset = offset, PartitionLeaderEpoch = epoch });
        builder.Append(0, OptionalBytes.Null, value.Written.ToArray());
        builder.End();
        return output.Written.ToArray();
    }

    // Sends one record to each partition at every full second.
    private void Send(int until, int? failingPartition = null, bool reads = true)
    {
        while (_now < until)
        {
            _now++;
            for (var count = 0; count < ProbeLedger.Partitions; count++)
            {
                var (partition, value) = _ledger.Add();
                _ledger.OnSent(value, isAcknowledged: partition != failingPartition);
                _ledger.OnRead(reads && partition != failingPartition ? value : "");
            }
        }
    }
}
