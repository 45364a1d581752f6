using Barnabas.Base;
using Barnabas.Protocol.Records;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;
using static Barnabas.Tests.Embedded.Schedules.TextRecord;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>Tests that an invalid record gets INVALID_RECORD with the reason, and that nothing of its batch is stored.</summary>
public sealed class ValidationTests
{
    private static readonly CompressionType[] Codecs = Enum.GetValues<CompressionType>();

    [Fact]
    public async Task Malformed_number_is_rejected()
    {
        await using var broker = await Start();
        string[] values =
        [
            "",
            "=",
            "=-1",
            "=+1",
            "= 1",
            "=1 ",
            "=1 000",
            "=1.5",
            "=1e3",
            "=0x10",
            "=1s",
            "=\0\0\0\u0001",
            "=9223372036854775807",
            "=9223372036854775808",
            "=18446744073709551617",
            $"={new string('9', 1000)}",
        ];
        foreach (var header in (string[])["barnabas.delay.ms", "barnabas.deliver.at", "barnabas.delay.level"])
        {
            Assert.All(values, value => AssertRejected(broker, Later, new("k", "v", header + value), $"{header} must be"));
        }
    }

    [Theory]
    [InlineData("barnabas.delay.level=0", "from 1 to 18")]
    [InlineData("barnabas.delay.level=19", "from 1 to 18")]
    [InlineData("barnabas.delay.level=4294967297", "from 1 to 18")]
    [InlineData("barnabas.deliver.at=1798000000", "seconds")]
    [InlineData("barnabas.deliver.at=99999999999", "seconds")]
    [InlineData("barnabas.deliver.at=1798000000000000", "barnabas.schedule.delay.max.ms")]
    [InlineData("barnabas.delay.ms=999999999999999999", "barnabas.schedule.delay.max.ms")]
    [InlineData("barnabas.delay.ms=31622400001", "barnabas.schedule.delay.max.ms")]
    [InlineData("barnabas.delay.ms=1 barnabas.delay.level=1", "only one of")]
    [InlineData("barnabas.deliver.at=100000000000 barnabas.delay.ms=1", "only one of")]
    [InlineData("barnabas.delay.ms=1 barnabas.delay.ms=1", "only one of")]
    [InlineData("barnabas.delay=1", "unknown header")]
    [InlineData("barnabas.action=cancel barnabas.action=cancel", "only one barnabas.action")]
    [InlineData("barnabas.action=Cancel", "must be cancel, replace, hold, commit or rollback")]
    [InlineData("barnabas.action=", "must be cancel, replace, hold, commit or rollback")]
    [InlineData("barnabas.action", "must be cancel, replace, hold, commit or rollback")]
    [InlineData("barnabas.action=cancel barnabas.delay.ms=1", "must not have a time header")]
    [InlineData("barnabas.action=hold", "barnabas.schedule.check.topic")]
    [InlineData("barnabas.id=a barnabas.id=b", "barnabas.id must")]
    [InlineData("barnabas.id=", "barnabas.id must")]
    [InlineData("barnabas.id", "barnabas.id must")]
    [InlineData("barnabas.journal=x", "barnabas.journal is reserved")]
    [InlineData("barnabas.journal", "barnabas.journal is reserved")]
    [Trait("Category", "Slow")]
    public async Task Invalid_headers_are_rejected_in_each_codec(string headers, string reason)
    {
        await using var broker = await Start();
        Assert.All(Codecs, codec => AssertRejected(broker, Later, new("k", "v", headers.Split(' ')), reason, codec));
    }

    [Fact]
    public async Task Action_without_a_name_is_rejected()
    {
        await using var broker = await Start(WithChecks);
        Assert.All((string[])["cancel", "replace", "hold", "commit", "rollback"], action =>
            AssertRejected(broker, Later, new(null, "v", $"barnabas.action={action}"), "needs a key or a barnabas.id")
        );
    }

    [Fact]
    public async Task Maximum_delay_applies_to_each_time_header()
    {
        await using var broker = await Start("barnabas.schedule.delay.max.ms=5000");
        Assert.All((TextRecord[])[Delayed("a", 5_001), DueAt("a", broker.NowMs + 5_001), new("k", "a", "barnabas.delay.level=3")], record =>
            AssertRejected(broker, Later, record, "barnabas.schedule.delay.max.ms")
        );
        broker.Send(Delayed("a", 5_000), DueAt("b", broker.NowMs + 5_000), new("k", "c", "barnabas.delay.level=2"));
        Assert.Equal(["a", "b", "c"], broker.ValuesAfter(5_000));
    }

    [Fact]
    public async Task Record_that_is_too_large_for_the_target_is_rejected_and_the_largest_accepted_one_arrives()
    {
        await using var broker = await Start(target: "max.message.bytes=2000");
        Assert.All(Codecs, codec => AssertRejected(broker, Later, new("k", new string('v', 2000)), "max.message.bytes", codec));
        var largest = Enumerable
            .Range(0, 500)
            .Select(i => new string('v', 2000 - i))
            .First(value => broker.Produce(Later, [new("k", value)]).ErrorCode == ErrorCode.None);
        Assert.Equal([largest], broker.ValuesAfter(0));
    }

    [Theory]
    [InlineData("gzip"), InlineData("gzip compression.gzip.level=1"), InlineData("snappy"), InlineData("lz4"), InlineData("zstd")]
    public async Task Largest_accepted_random_record_fits_a_target_that_compresses(string codec)
    {
        const int Limit = 1 << 20;
        await using var broker = await Start(target: $"max.message.bytes={Limit} compression.type={codec}");
        var bytes = new byte[Limit];
        new Random(1).NextBytes(bytes);
        var value = System.Text.Encoding.Latin1.GetString(bytes);
        var rejection = broker.Produce(Later, [new(null, value)]).RecordErrors[0].BatchIndexErrorMessage!;
        var largest = value[..int.Parse(rejection.Split(' ')[^1])];
        broker.Send(new TextRecord(null, largest));
        Assert.True(broker.ValuesAfter(0).SequenceEqual([largest]));
    }

    [Theory]
    [InlineData("gzip"), InlineData("snappy"), InlineData("lz4"), InlineData("zstd")]
    public async Task Record_near_the_limit_is_accepted_if_it_fits_after_compression(string codec)
    {
        const int Limit = 100_000;
        await using var broker = await Start(target: $"max.message.bytes={Limit} compression.type={codec}");
        var bytes = new byte[Limit - (Limit / 17)];
        new Random(1).NextBytes(bytes);
        string[] values = [new('v', Limit - 200), System.Text.Encoding.Latin1.GetString(bytes)];
        broker.Send([.. values.Select(value => new TextRecord(null, value))]);
        Assert.True(broker.ValuesAfter(0).SequenceEqual(values));
    }

    [Fact]
    public async Task Record_without_a_key_is_rejected_for_a_compacted_target()
    {
        await using var broker = await Start(target: "cleanup.policy=compact");
        AssertRejected(broker, Later, new(null, "v", "barnabas.id=a"), "needs a key");

        // A cancel never reaches the target.
        broker.Send(new TextRecord(null, null, "barnabas.id=a", "barnabas.action=cancel"));
    }

    [Fact]
    public async Task Time_and_action_headers_on_a_target_are_rejected_in_each_codec()
    {
        await using var broker = await Start();
        string[] headers = ["barnabas.delay.ms=1", "barnabas.delay.level=1", "barnabas.deliver.at=100000000000", "barnabas.action=cancel"];
        foreach (var codec in Codecs)
        {
            Assert.All(headers, header => AssertRejected(broker, Orders, new("k", "v", "a=1", header), "schedule topic", codec));
        }
    }

    [Fact]
    public async Task Target_that_recompresses_also_rejects_a_time_header()
    {
        await using var broker = await Start(target: "compression.type=zstd");
        Assert.All(Codecs, codec => AssertRejected(broker, Orders, Delayed("a", 1), "schedule topic", codec));
    }

    [Fact]
    public async Task Target_accepts_a_copy_of_a_released_record_and_other_topics_accept_any_header()
    {
        await using var broker = await Start();
        broker.Send(new TextRecord("k", "v", "barnabas.id=a"));
        Stored(broker.Produce(Orders, [Assert.Single(broker.Settle())]));
        Stored(broker.Produce(Checks, [new("k", "v", "barnabas.delay.ms=malformed")]));
        Assert.Equal(["barnabas.delay.ms=malformed"], Assert.Single(broker.Read(Checks)).Headers);
    }

    private static void AssertRejected(
        ScheduleBroker broker,
        string topic,
        TextRecord invalid,
        string reason,
        CompressionType codec = CompressionType.None
    )
    {
        var response = broker.Produce(topic, [new("k", "valid"), invalid, new("k", "valid")], new BatchOptions { Compression = codec });
        Assert.Equal(ErrorCode.InvalidRecord, response.ErrorCode);
        var error = Assert.Single(response.RecordErrors);
        Assert.Equal(1, error.BatchIndex);
        Assert.Contains(reason, error.BatchIndexErrorMessage);
        Assert.Equal(0, broker.GetOffset(topic));
    }
}
