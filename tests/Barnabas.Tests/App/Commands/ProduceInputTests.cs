using System.Text;
using Barnabas.App.Records;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests which records <c>produce</c> writes for each input format.</summary>
[Collection(CommandsCollection.Name)]
public sealed class ProduceInputTests(CommandShell shell)
{
    private static readonly string[] Expected = ["käse=1 € ਊ", "gone=null"];

    /// <summary>Returns a text in the encodings and line endings that editors, PowerShell and spreadsheets use.</summary>
    internal static IEnumerable<byte[]> GetEncodedVariants(string text) =>
        from encoding in (Encoding[])[new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode]
        from saved in (string[])[text, text.TrimEnd('\n'), text.ReplaceLineEndings("\r\n"), $"\n{text}\n\n".ReplaceLineEndings("\r\n")]
        select (byte[])[.. encoding.Preamble, .. encoding.GetBytes(saved)];

    [Theory]
    [InlineData("-f", @"%k\t%v", "käse\t1 € ਊ\ngone\t\n")]
    [InlineData("-f", @"%k;%v\n", "käse;1 € ਊ\ngone;\n")]
    [InlineData("-i", "jsonl", "{\"key\":\"käse\",\"value\":\"1 € ਊ\"}\n{\n  \"key\": \"gone\"\n}\n")]
    public async Task Structured_input_gives_the_same_records_however_it_was_saved(string option, string format, string text)
    {
        var (topic, files) = (await shell.CreateTopicAsync(), GetEncodedVariants(text).Select(shell.Save).ToArray());
        await shell.SucceedAsync($"produce {topic} -Z", [option, format, .. files]);
        Assert.Equal(files.SelectMany(_ => Expected), await shell.ReadAllAsync(topic));
    }

    [Theory]
    [InlineData("-f %k,%v", "a,b\nk\u00e4,\u0080\n", "line 2: the line is not valid UTF-8")]
    [InlineData("-i jsonl", "{}\n{\"key\":\"k\u00e4\"}\n", "line 2: the line is not valid UTF-8")]
    [InlineData("-f %k,%v", "a\0,\0b\0\n\0", "line 1: the input seems to be UTF-16")]
    [InlineData("-f %k,%v", "\u00ff\u00fea\0,\0\0\u00d8\n\0", "line 1: the line is not valid UTF-16LE")]
    [InlineData("-f %k,%v", "a,b\rc,d\r", "line 1: the lines end with carriage returns only")]
    [InlineData("-i jsonl", "\n\n{\"time\":\"01.06.2020\"}", "line 3: '01.06.2020' is not a time")]
    [InlineData("-i jsonl", "{\"time\":99999999999999999}", "line 1: '99999999999999999' is not a time")]
    [InlineData("-i jsonl", "{\"value\":\"a\",\"payload\":\"b\"}", "line 1: the field 'payload' repeats")]
    [InlineData("-i jsonl", "{\"headers\":[{\"value\":\"1\"}]}", "line 1: the headers must be")]
    [InlineData("-i jsonl", "{\"value\":\"\\ud800\"}", "line 1: a string is not valid Unicode")]
    [InlineData("-i jsonl --keep-partitions", "{\"value\":\"a\"}", "line 1: the record has no partition number")]
    public async Task Ambiguous_input_is_rejected_with_file_line_and_cause(string options, string latin1, string error)
    {
        var file = shell.Save(Encoding.Latin1.GetBytes(latin1));
        var result = await shell.CallAsync($"produce {await shell.CreateTopicAsync()} {file} {options}");
        Assert.Equal(1, result.Code);
        Assert.Contains($"{file}, {error}", result.Errors);
    }

    [Theory]
    [InlineData("-f %k,%v --encoding windows-1252", "k\u00e4,\u0080\r\n", "kä=€")]
    [InlineData("-f %k,%v --encoding binary", "k\u00e4,v\r\n", @"k\xe4=v\x0d")]
    [InlineData("-f %k{hex},%v{base64}", "ff,AA==\n", @"\xff=\x00")]
    [InlineData("--key @someone", "\u00ef\u00bb\u00bfv\r\n", @"@someone=\xef\xbb\xbfv\x0d")]
    [InlineData("-H a=1=2 -H b:3 -z zstd", "v\n", "null=v a:1=2 b:3")]
    [InlineData("--whole-file", "a\nb\n", @"null=a\x0ab\x0a")]
    [InlineData("--whole-file", "", "null=")]
    [InlineData(@"-D \0;", "a\nb\0;c", @"null=a\x0ab|null=c")]
    [InlineData("-X transactional.id=produce-input", "a\nb\n", "null=a|null=b")]
    [InlineData("-i jsonl", """{"value":"v","headers":[{"key":"h","value":"1"}],"timestamp":1591012800000}""", "null=v h:1")]
    [InlineData(
        "-i jsonl",
        """{"tstype":"create","ts":-1,"broker":1,"headers":["h","1","n",null],"key":null,"payload":"v"}""",
        "null=v h:1 n:null"
    )]
    [Trait("Category", "Slow")]
    public async Task Options_control_how_input_is_split_into_records(string options, string latin1, string records)
    {
        var topic = await shell.CreateTopicAsync();
        await shell.SucceedAsync($"produce {topic} {shell.Save(Encoding.Latin1.GetBytes(latin1))} {options}");
        Assert.Equal(records.Split('|'), await shell.ReadAllAsync(topic));
    }

    [Theory]
    [InlineData("", "a\r\n", "line 1: a byte order mark or CRLF")]
    [InlineData(" -f %k,%v", "a,b\n\"c\",\"d\"\n", "line 2: the quotes become part of the key")]
    [InlineData(" -f %k,%v", "a,b\n,\n", "line 2: the line has only separators")]
    public async Task Bytes_that_an_editor_may_have_added_cause_a_warning(string options, string text, string warning) =>
        Assert.Contains(warning, await shell.SucceedAsync($"produce {await shell.CreateTopicAsync()} {shell.Save(text)}{options}"));

    [Fact]
    public async Task Keep_partitions_writes_each_record_to_its_partition()
    {
        var (topic, file) = (await shell.CreateTopicAsync(3), shell.Save("{\"partition\":2,\"key\":1}\n{\"partition\":0,\"key\":1}\n"));
        await shell.SucceedAsync($"produce {topic} {file} -i jsonl --keep-partitions");
        Assert.Equal(["0 1=null", "2 1=null"], await shell.ReadAllAsync(topic, withPartition: true));
    }

    [Fact]
    public async Task Rejected_record_is_reported_with_its_line_and_stops_the_command()
    {
        var topic = await shell.CreateTopicAsync();
        var file = shell.Save(string.Join('\n', Enumerable.Range(1, 82).Select(line => line == 77 ? new string('x', 2 << 20) : $"{line}")));
        var result = await shell.CallAsync($"produce {topic} {shell.Save("first\n")} {file}");
        Assert.Equal(1, result.Code);
        Assert.Matches($"{Path.GetFileName(file)}, line 77: .*MESSAGE_TOO_LARGE.* 77 records written before this line", result.Errors);
        Assert.Equal(77, (await shell.ReadAllAsync(topic)).Count);
    }

    [Fact]
    public async Task Missing_file_is_reported_before_anything_is_written_and_a_new_topic_is_announced()
    {
        var (topic, file) = ($"t{Guid.NewGuid():N}", shell.Save("a\n"));
        Assert.Contains("there is no file", (await shell.CallAsync($"produce {topic} {file} {file}.missing")).Errors);
        Assert.Contains("did not exist; the broker created it", await shell.SucceedAsync($"produce {topic} {file}"));
        Assert.Equal($"1 record written to {topic}", (await shell.SucceedAsync($"produce {topic} {file}")).Trim());
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Endless_line_is_rejected_under_a_memory_limit()
    {
        var result = await shell.RunAsync("export DOTNET_GCHeapHardLimit=0x4000000; barnabas produce endless /dev/zero");
        Assert.Equal(1, result.Code);
        Assert.Contains("/dev/zero, line 1: the line is longer than", result.Errors);
    }

    [Fact]
    public async Task Long_line_is_rejected_without_reading_the_rest()
    {
        using var stream = new MemoryStream(new byte[8 << 20]);
        using var file = new InputFile("huge", stream, new InputOptions { Encoding = null, MaxLineBytes = 1 << 20 });
        var error = await Assert.ThrowsAsync<InvalidDataException>(() => file.ReadAsync(default).AsTask());
        Assert.StartsWith("huge, line 1: the line is longer than 1048576 bytes", error.Message);
        Assert.InRange(stream.Position, 1 << 20, (1 << 20) + 16);
    }
}
