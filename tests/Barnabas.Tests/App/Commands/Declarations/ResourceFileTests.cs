using System.Text;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Declarations;

public sealed class ResourceFileTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("# nothing", "line 1: the file is empty")]
    [InlineData("users: []\ntopic: []", "line 2: unknown key 'topic' in the file; did you mean topics?")]
    [InlineData("topics: []\ntopics: []", "line 2: the key 'topics' is already on line 1")]
    [InlineData("topics: []\n---\nusers: []", "line 3: a second YAML document")]
    [InlineData("topics:\n  name: a", "line 1: topics must be a list")]
    [InlineData("topics:\n- name: a\n\tpartitions: 1", "line 3: invalid YAML: use spaces")]
    [InlineData("users: []\ntopics:\n\t- name: a", "line 3: invalid YAML: use spaces")]
    [InlineData("topics:\n- name: a\n  partitions: 1.5", "line 3: partitions is '1.5'")]
    [InlineData("topics:\n- name: a\n  partitions:", "line 3: partitions has no value")]
    [InlineData("topics:\n- name: a b", "line 2: Topic name is invalid")]
    [InlineData("topics:\n- name: a.b\n- name: a_b", "line 3: topic a_b collides with topic a.b on line 2")]
    [InlineData("topics:\n- name: __consumer_offsets", "line 2: __consumer_offsets is an internal topic")]
    [InlineData("topics: [{name: a, config: {retention.ms: 9.223372036854776e+18}}]", "may have been rounded")]
    [InlineData("topics: [{name: a, config: {barnabas.mirror.state: promoted}}]", "holds the state of a mirror")]
    [InlineData("topics: &a [*a]", "an alias without an earlier anchor")]
    [InlineData("topics: !include other.yaml", "tags are not supported")]
    [InlineData("topics: [[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]", "more than 16 levels")]
    [InlineData("schedules:\n- name: a", "line 2: an entry of schedules needs the key 'target'")]
    [InlineData("users:\n- name: a\n  password: sesame", "line 3: password must be {file: PATH} or {env: NAME}")]
    [InlineData("users:\n- name: a\n  password: {env: BARNABAS_UNSET}", "line 3: the environment variable BARNABAS_UNSET")]
    [InlineData("users:\n- name: a\n  password: {file: sesame}", "line 3: there is no such password file")]
    [InlineData("users:\n- name: a\n  password: {env: sesame}", "line 3: the environment variable")]
    [InlineData("users:\n- {name: a password:sesame}", "line 2: the name seems")]
    [InlineData("users:\n- {name: a, password:sesame}", "line 2: unknown key")]
    [InlineData("users:\n- {name: a, password: open,sesame}", "line 2: unknown key")]
    [InlineData("acls:\n- principal: a\n  resource: cluster\n  operations: [Reed]", "line 4: unknown operation 'Reed'")]
    [InlineData("quotas:\n- config: {}", "line 2: a quota needs user")]
    public async Task Invalid_file_is_rejected_with_its_line(string yaml, string message)
    {
        var error = await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(yaml));
        Assert.Contains(message, error.Message);
        Assert.DoesNotContain("sesame", error.Message);
    }

    [Fact]
    public void Expansion_of_aliases_is_bounded()
    {
        var levels = Enumerable.Range(1, 21).Select(level => $"- &a{level} [*a{level - 1}, *a{level - 1}]\n");
        Assert.Contains(
            "aliases expanded",
            Assert.Throws<DeclarationException>(() => YamlReader.Read($"- &a0 x\n{string.Concat(levels)}")).Message
        );
    }

    [Fact]
    public void Stray_character_never_causes_an_unexpected_exception()
    {
        const string yaml = "topics:\n- name: \"a\"\n  config: {b: [c, d]}\nusers: e\n";
        foreach (var text in "[]{}\"'*&!%@:?|>-\t\\\0".SelectMany(stray => yaml.Select((_, index) => yaml.Insert(index, $"{stray}"))))
        {
            Assert.True(Record.Exception(() => YamlReader.Read(text)) is null or DeclarationException { Line: > 0 }, text);
        }
    }

    [Theory]
    [InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE")]
    public async Task Windows_files_with_anchors_and_numbers_from_Helm_are_read(string encoding)
    {
        await File.WriteAllTextAsync(_folder.At("password"), "sésame\r\n", Encoding.GetEncoding(encoding));
        const string yaml = """
            ---
            acls: null
            topics:
            - &first {name: 1e3, partitions: 6, config: {retention.ms: 6.048e+08, cleanup.policy: [compact, delete]}}
            - {<<: *first, name: no}
            users: [{name: zoë, password: {file: password}}]
            """;
        var file = await ReadAsync(yaml.ReplaceLineEndings("\r\n"), encoding);
        Assert.Equal(["1e3", "no"], file.Topics.Select(topic => topic.Name));
        Assert.Equal(["604800000", "compact,delete"], file.Topics[1].Config.Values);
        Assert.Equal((6, "zoë", "sésame"), (file.Users[0].Line, file.Users[0].Name, file.Users[0].Password));
    }

    private async Task<ResourceFile> ReadAsync(string yaml, string encoding = "utf-8")
    {
        await File.WriteAllTextAsync(_folder.At("cluster.yaml"), yaml, Encoding.GetEncoding(encoding));
        return await ResourceFileReader.ReadAsync(_folder.At("cluster.yaml"), default);
    }
}
