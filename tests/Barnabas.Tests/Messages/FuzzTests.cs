using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Messages.Wire;

namespace Barnabas.Tests.Messages;

/// <summary>
/// Decodes mutated frames as a connection does. Each must yield a message or a <see cref="MalformedException"/>, and a malformed frame may
/// allocate only a few times its size. BARNABAS_FUZZ_FRAMES sets the number of frames.
/// </summary>
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int QuickFrames = 100_000;
    private const int AllFrames = 500_000;
    private const int AllowanceBytes = 64 * 1024;

    /// <summary>The maximum allocation per byte of a valid message. An empty struct of two bytes becomes an object.</summary>
    private const int ObjectBytesPerByte = 64;

    private readonly Dictionary<ApiKey, long> _bodies = [];
    private long _malformed;
    private long _decoded;
    private double _maxAllocationRatio;

    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_frames_decode_or_are_malformed() => Run(QuickFrames);

    [Fact, Trait("Category", "Slow")]
    public void Many_mutated_frames_decode_or_are_malformed() => Run(TestSeed.Number("BARNABAS_FUZZ_FRAMES", AllFrames));

    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_messages_end_at_the_same_position_for_walk_and_reader()
    {
        var random = new Random(TestSeed.Value);
        var mutator = new Mutator(random);
        for (var i = 0; i < QuickFrames; i++)
        {
            var line = GoldenLine.All[random.Next(GoldenLine.All.Count)];
            var bytes = mutator.Mutate(line.Bytes, 0, GoldenLine.All[random.Next(GoldenLine.All.Count)].Bytes);
            var walk = new ByteReader(bytes);
            var reader = new ByteReader(bytes);
            var walked = GetEndPosition(ref walk, (ref ByteReader r) =>
                MessageValidator.Validate(MessageTable.Find(line.Schema)!, ref r, line.Version)
            );
            var read = GetEndPosition(ref reader, (ref ByteReader r) => MessageTable.Read(line.Schema, ref r, line.Version));
            Assert.True(walked == read, $"{line.Title}: walked to {walked}, read to {read}: {Convert.ToHexStringLower(bytes)}");
        }
    }

    [Fact]
    public void Most_expensive_small_frame_stays_within_the_allocation_limit()
    {
        // Unknown tags allocate the most per byte: every three bytes need a one-byte array and an entry in a growing list.
        var request = new StreamsGroupHeartbeatRequest
        {
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
            UnknownTags = [.. Enumerable.Range(100, 150).Select(tag => new UnknownTag((uint)tag, [1]))],
        };
        var body = MessageCodec.Encode(request, 0);
        Assert.InRange(body.Length, MessageCodec.MaxUnvalidatedBytes / 2, 2 * MessageCodec.MaxUnvalidatedBytes);
        using var writer = new ByteWriter();
        FrameCodec.WriteRequestHeader(writer, ApiKey.StreamsGroupHeartbeat, 0, 1, null);
        writer.WriteSpan(body.AsSpan(0, Math.Min(body.Length, MessageCodec.MaxUnvalidatedBytes) - 1));
        Decode(writer.Written.ToArray());
        Assert.Equal(1, _malformed);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Large_malformed_frames_stay_within_the_allocation_limit()
    {
        var random = new Random(TestSeed.Value);
        foreach (var key in new[] { ApiKey.Metadata, ApiKey.OffsetCommit, ApiKey.CreateTopics, ApiKey.Produce, ApiKey.Fetch })
        {
            using var writer = new ByteWriter();
            FrameCodec.WriteRequestHeader(writer, key, ApiTable.Get(key).Highest, 1, null);
            random.NextBytes(writer.Take(1 << 20));
            for (var at = 40; at < 80; at++)
            {
                var frame = writer.Written.ToArray();
                new byte[] { 0xFF, 0xFF, 0x3F }.CopyTo(frame, at); // An array length of about a million.
                Decode(frame);
            }
        }
    }

    private void Run(int frames)
    {
        var random = new Random(TestSeed.Value);
        var mutator = new Mutator(random);
        var valid = CreateValidFrames(random);
        foreach (var frame in valid)
        {
            Decode(frame.Bytes);
        }

        Assert.Equal(valid.Count, _decoded);
        _bodies.Clear();
        _decoded = 0;
        for (var i = 0; i < frames; i++)
        {
            var (bytes, body) = valid[random.Next(valid.Count)];
            Decode(mutator.Mutate(bytes, body, valid[random.Next(valid.Count)].Bytes));
        }

        var bodies = _bodies.Values.Sum();
        output.WriteLine($"seed {TestSeed.Value}: {frames} frames, {bodies} reached a body, {_malformed} malformed, {_decoded} messages");
        output.WriteLine($"a message allocated at most {_maxAllocationRatio:F1} times its size");
        output.WriteLine(string.Join(", ", _bodies.OrderBy(api => api.Key).Select(api => $"{api.Key} {api.Value}")));
        Assert.True(bodies >= frames / 2, $"only {bodies} of {frames} reached a body");
        Assert.Equal(ApiTable.All.Length, _bodies.Count);
    }

    /// <summary>Returns valid request frames of every API and version, with the offset of each body.</summary>
    private static List<(byte[] Bytes, int Body)> CreateValidFrames(Random random)
    {
        var frames = new List<(byte[], int)>();
        var generator = new RandomMessage(random);
        var largeGenerator = new RandomMessage(random, maxArrayLength: 40);
        foreach (var api in ApiTable.All)
        {
            var schema = ApiTable.RequestSchema(api.Key);
            for (var version = api.Lowest; version <= api.Highest; version++)
            {
                for (var i = 0; i < 10; i++)
                {
                    using var writer = new ByteWriter();
                    FrameCodec.WriteRequestHeader(writer, api.Key, version, i, i == 0 ? null : "fuzz");
                    var body = writer.Length;
                    writer.WriteSpan((i < 9 ? generator : largeGenerator).Next(schema, version));
                    frames.Add((writer.Written.ToArray(), body));
                }
            }
        }

        return frames;
    }

    private void Decode(byte[] frame)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var isMessage = false;
        try
        {
            isMessage = DecodeAsAConnectionDoes(frame);
        }
        catch (MalformedException)
        {
            _malformed++;
        }
        catch (Exception error)
        {
            Assert.Fail($"seed {TestSeed.Value}, frame {Convert.ToHexStringLower(frame)}: {error}");
        }

        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        if (isMessage)
        {
            _decoded++;
            _maxAllocationRatio = Math.Max(_maxAllocationRatio, (double)allocated / frame.Length);
        }

        var allowed = (isMessage ? ObjectBytesPerByte : 4) * (long)frame.Length + AllowanceBytes;
        Assert.True(allocated <= allowed, $"seed {TestSeed.Value}: {allocated} bytes for {Convert.ToHexStringLower(frame)}");
    }

    private bool DecodeAsAConnectionDoes(byte[] frame)
    {
        var header = RequestDecoder.ReadHeader(frame);
        if (header.Api is null || !header.Api.Supports(header.Version))
        {
            return false;
        }

        _bodies[header.Api.Key] = _bodies.GetValueOrDefault(header.Api.Key) + 1;
        switch (header.Api.Key)
        {
            case ApiKey.Produce:
                _ = ProduceRequestView.Parse(frame, header.BodyOffset, header.Version).EndOffset;
                break;
            case ApiKey.Fetch:
                _ = FetchRequestView.Parse(frame, header.BodyOffset, header.Version).EndOffset;
                break;
            default:
                RequestDecoder.Decode(frame, out _);
                break;
        }

        return true;
    }

    private delegate void Reading(ref ByteReader reader);

    /// <summary>Returns the position after reading, or -1 if the bytes are malformed.</summary>
    private static int GetEndPosition(ref ByteReader reader, Reading read)
    {
        try
        {
            read(ref reader);
            return reader.Position;
        }
        catch (MalformedException)
        {
            return -1;
        }
    }
}
