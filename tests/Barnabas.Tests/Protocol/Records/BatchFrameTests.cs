using Barnabas.Base;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Protocol.Records;

/// <summary>Tests the rows of the table in docs/internals/records.md against the observed responses of Kafka 4.3.1.</summary>
public sealed class BatchFrameTests
{
    private static readonly byte[] Good = new RawBatch().ToArray();

    [Theory]
    [InlineData(0)]
    [InlineData(11)]
    [InlineData(16)]
    [InlineData(17)]
    [InlineData(60)]
    [InlineData(87)]
    public void Truncated_batch_is_rejected(int length) =>
        AssertRejected(ErrorCode.InvalidRecord, BatchFrame.Read(Good.AsSpan(0, length), 12));

    [Theory]
    [InlineData(13)]
    [InlineData(0)]
    [InlineData(-1)]
    public void Impossible_batch_length_fails_the_whole_request(int length)
    {
        var frame = BatchFrame.Read(new RawBatch { LengthError = length - (Good.Length - 12) }.ToArray(), 12);
        Assert.Equal(ErrorCode.CorruptMessage, frame.Error);
        Assert.True(frame.FailsRequest);
        Assert.Equal($"The batch length is {length}, but must be at least 14. Check the producer's encoding.", frame.Message);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(-1)]
    public void Unknown_magic_fails_the_whole_request(sbyte magic)
    {
        var frame = BatchFrame.Read(
            new RawBatch { Magic = magic }
                .ToArray()
                .AsSpan(0, 17),
            12
        );
        Assert.Equal(ErrorCode.CorruptMessage, frame.Error);
        Assert.True(frame.FailsRequest);
        Assert.Equal($"The batch has the unknown magic {magic}. Use record format 2.", frame.Message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Legacy_message_formats_are_rejected(sbyte magic) =>
        AssertRejected(ErrorCode.InvalidRecord, BatchFrame.Read(new RawBatch { Magic = magic }.ToArray(), 12));

    [Theory]
    [InlineData(3, ErrorCode.UnsupportedCompressionType)]
    [InlineData(6, ErrorCode.UnsupportedCompressionType)]
    [InlineData(7, ErrorCode.None)]
    [InlineData(13, ErrorCode.None)]
    public void Zstd_requires_Produce_version_7(short version, ErrorCode error) =>
        Assert.Equal(
            error,
            BatchFrame
                .Read(
                    new RawBatch
                    {
                        Attributes = 4,
                        Body = [1],
                        CrcError = 1,
                    }.ToArray(),
                    version
                )
                .Error
        );

    [Fact]
    public void Two_batches_for_one_partition_are_rejected() =>
        AssertRejected(ErrorCode.InvalidRecord, BatchFrame.Read(new RawBatch { Tail = Good }.ToArray(), 12));

    [Fact]
    public void Second_batch_with_an_invalid_length_or_magic_is_corrupt()
    {
        AssertRejected(ErrorCode.CorruptMessage, BatchFrame.Read(new RawBatch { Tail = new byte[20] }.ToArray(), 12));
        var tail = new RawBatch { Magic = 3 }.ToArray();
        AssertRejected(ErrorCode.CorruptMessage, BatchFrame.Read(new RawBatch { Tail = tail }.ToArray(), 12));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(11)]
    [InlineData(61)]
    [InlineData(85)]
    public void Partial_second_batch_is_ignored(int length)
    {
        var frame = BatchFrame.Read(new RawBatch { Tail = Good[..length] }.ToArray(), 12);
        Assert.Equal(ErrorCode.None, frame.Error);
        Assert.Equal(Good.Length, frame.SizeBytes);
    }

    [Fact]
    public void Transactional_flag_is_reported_even_for_a_rejected_batch()
    {
        Assert.True(BatchFrame.Read(new RawBatch { Attributes = 0x10 }.ToArray(), 12).IsTransactional);
        Assert.True(BatchFrame.Read(new RawBatch { Attributes = 0x10, Tail = Good }.ToArray(), 12).IsTransactional);
        Assert.False(BatchFrame.Read(Good, 12).IsTransactional);
    }

    private static void AssertRejected(ErrorCode error, BatchFrame frame)
    {
        Assert.Equal(error, frame.Error);
        Assert.False(frame.FailsRequest);
        Assert.Null(frame.Message);
    }
}
