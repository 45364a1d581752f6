using System.Buffers;
using System.Text;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests formatting records as text and parsing them back.</summary>
public sealed class RecordTextTests
{
    [Fact]
    public void Json_line_round_trips_every_record_field()
    {
        var random = new Random(1);
        byte[]? RandomBytes()
        {
            var bytes = new byte[random.Next(12)];
            random.NextBytes(bytes);
            return random.Next(4) switch
            {
                0 => null,
                1 => bytes,
                2 => Encoding.UTF8.GetBytes("tä\n\"\\\u0001🦜"),
                _ => [],
            };
        }

        for (var i = 0; i < 1000; i++)
        {
            var headers = Enumerable.Range(0, random.Next(3)).Select(_ => KeyValuePair.Create("n\u0000ö", RandomBytes())).ToList();
            var record = new PlainRecord(
                "t",
                i,
                i,
                random.Next(2) == 0 ? -1 : random.NextInt64(4_000_000_000_000),
                RandomBytes(),
                RandomBytes(),
                headers
            );
            var line = Capture(output => RecordJson.Write(record, output));
            Assert.Equal(line.Length - 1, line.IndexOf('\n'));
            var read = JsonRecordParser.Parse(Encoding.UTF8.GetBytes(line)).Record;
            Assert.Equal(
                (ToHex(record.Key), ToHex(record.Value), record.TimestampMs),
                (ToHex(read.Key), ToHex(read.Value), read.TimestampMs)
            );
            Assert.Equal(
                headers.Select(header => (header.Key, ToHex(header.Value))),
                read.Headers.Select(header => (header.Key, ToHex(header.Value)))
            );
        }
    }

    [Theory]
    [InlineData("%k\\t%v", "a\tb\tc", "a", "b\tc")]
    [InlineData("%p:%v", "7:x", null, "x")]
    [InlineData("%v", "", null, "")]
    [InlineData("<%k>%%%v\\x21", "<>%v!", "", "v")]
    public void Template_round_trips_a_line(string template, string line, string? key, string value)
    {
        Assert.True(RecordTemplate.TryParse(template, out var parsed, out var problem), problem);
        Assert.True(parsed.TryRead(Encoding.UTF8.GetBytes(line), out var record, out problem), problem);
        Assert.Equal(
            (key, value),
            (record.Key is { } found ? Encoding.UTF8.GetString(found) : null, Encoding.UTF8.GetString(record.Value!))
        );
        Assert.Equal(line + "\n", Capture(output => parsed.Write(record, output)));
    }

    [Theory]
    [InlineData("%k%v", "%k and %v need a separator")]
    [InlineData("%o %v", "%o is not an input field")]
    [InlineData("x", "the template needs %k or %v")]
    public void Template_that_cannot_parse_input_reports_the_reason(string template, string problem)
    {
        Assert.True(RecordTemplate.TryParse(template, out var parsed, out _));
        Assert.Contains(problem, parsed.FindInputProblem());
    }

    [Fact]
    public void Terminal_output_escapes_control_characters() =>
        Assert.Equal(
            "a\\x1b[2J\\x07\\xc2\\x9b\\xff ü\\xe2\\x80\\xae\tb\n",
            Capture(output => Terminal.Write([.. "a\u001b[2J\u0007\u009b"u8, 0xff, .. " ü\u202e\tb\n"u8], output))
        );

    [Fact]
    public async Task Line_reader_preserves_every_byte()
    {
        byte[] bytes = [1, 0, (byte)'\r', (byte)'\n', (byte)'\n', 0xff, .. new byte[200_000], (byte)'\n', 5];
        var reader = new LineReader(new MemoryStream(bytes));
        var lines = new List<byte[]>();
        while (await reader.ReadAsync(default) is { } line)
        {
            lines.Add(line.ToArray());
        }

        Assert.Equal(
            [
                [1, 0, (byte)'\r'],
                [],
                [0xff, .. new byte[200_000]],
                [5],
            ],
            lines
        );
    }

    private static string? ToHex(byte[]? bytes) => bytes is null ? null : Convert.ToHexString(bytes);

    private static string Capture(Action<ArrayBufferWriter<byte>> write)
    {
        var output = new ArrayBufferWriter<byte>();
        write(output);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
