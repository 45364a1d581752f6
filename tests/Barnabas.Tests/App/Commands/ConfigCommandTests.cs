using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class ConfigCommandTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    public async Task Config_is_set_unset_and_shown_with_its_source()
    {
        var result = await shell.RunAsync(
            """
            barnabas topic create stock --config retention.ms=5000000
            barnabas config set topic stock retention.ms=3600000 cleanup.policy=compact
            barnabas config get topic stock retention.ms segment.bytes -o jsonl
            barnabas config unset topic stock retention.ms cleanup.policy
            barnabas config get topic stock -o jsonl
            barnabas config set broker all log.cleaner.threads=2
            barnabas config get broker 1 log.cleaner.threads node.id -o jsonl
            barnabas config unset broker all log.cleaner.threads
            """
        );
        Assert.Equal(
            [
                "SETTING         FROM     TO",
                "retention.ms    5000000  3600000",
                "cleanup.policy  delete   compact",
                """{"setting":"retention.ms","value":"3600000","source":"topic"}""",
                """{"setting":"segment.bytes","value":"1073741824","source":"default"}""",
                "SETTING         FROM     TO",
                "retention.ms    3600000  (the default)",
                "cleanup.policy  compact  delete",
                """{"setting":"min.insync.replicas","value":"1","source":"all brokers"}""",
                "SETTING              FROM  TO",
                "log.cleaner.threads  -     2",
                """{"setting":"log.cleaner.threads","value":"2","source":"all brokers"}""",
                """{"setting":"node.id","value":"1","source":"default"}""",
                "SETTING              FROM  TO",
                "log.cleaner.threads  2     (the default)",
            ],
            result.Lines
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Misspelled_Barnabas_key_is_set_with_a_warning_and_does_not_block_the_right_key()
    {
        var result = await shell.RunAsync(
            """
            set -e
            barnabas config set broker all barnabas.healing.enabel=true
            barnabas config set broker all barnabas.healing.enable=true
            barnabas config unset broker all barnabas.healing.enabel barnabas.healing.enable
            """
        );
        Assert.Equal(
            (
                0,
                "barnabas: warning: unknown configuration key barnabas.healing.enabel has no effect; did you mean barnabas.healing.enable?"
            ),
            (result.Code, result.Errors.Trim())
        );
    }

    [PeerTheory(Need.Linux)]
    [InlineData("set topic near retention.sm=1", "unknown configuration key retention.sm; did you mean retention.ms?")]
    [InlineData("set broker all log.retention.sm=1", "unknown configuration key log.retention.sm; did you mean log.retention.ms?")]
    [InlineData("unset topic near retentoin.ms", "did you mean retention.ms?")]
    [InlineData("set topic near retention.ms", "retention.ms: expected KEY=VALUE")]
    [InlineData("get topic naer", "there is no topic 'naer'; did you mean 'near'?")]
    [InlineData("get broker 7", "broker 7 is not running; the running brokers are 1")]
    [InlineData("get topics near", "unknown resource type 'topics'; expected 'topic NAME', 'broker ID', 'broker all' or 'group NAME'")]
    [InlineData("", "config needs one of get, set, unset")]
    [InlineData("gte topic near", "config has no command 'gte'; did you mean 'get'?")]
    [Trait("Category", "Slow")]
    public async Task Invalid_config_command_fails_with_a_one_line_error(string words, string message)
    {
        await shell.RunAsync("barnabas topic create near");
        var (code, output, errors) = await shell.RunAsync($"barnabas config {words}");
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(message, Assert.Single(errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
