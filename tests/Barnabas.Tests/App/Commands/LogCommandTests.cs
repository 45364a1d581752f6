using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>The conformance tests compare the dump with the output of Kafka's tool. DataCheckTests covers verification.</summary>
[Collection(CommandsCollection.Name)]
public sealed class LogCommandTests(CommandShell shell)
{
    private static readonly string Value = "7".PadLeft(100, '0');

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Dumped_records_can_be_produced_again()
    {
        var data = shell.Broker.DataDirectory;
        var result = await shell.RunAsync(
            $"""
            barnabas topic create lines --partitions 1
            barnabas topic create again --partitions 1
            printf 'k\t\033[31m%0100d\n' 7 | barnabas produce lines -f '%k\t%v' -X compression.type=lz4
            barnabas log dump {data}/lines-0 | sed 's/"time":"[^"]*"/TIME/; s/producer [0-9]*/producer N/; s/[0-9]* bytes/N bytes/'
            cp {data}/lines-0/*.log {data}/lines-0/0.1.tail.damaged
            barnabas log dump {data}/lines-0/0.1.tail.damaged -o jsonl | wc -l
            barnabas log dump {data}/lines-0 -o jsonl | barnabas produce again -i jsonl
            barnabas consume again --from start --exit -o '%k=%v'
            barnabas log dump {data}/lines-0/partition.metadata | head -2 | tail -1
            """
        );
        Assert.Equal(
            [
                $"{data}/lines-0/00000000000000000000.log",
                "offsets 0 to 0 at byte 0: N bytes, epoch 0, lz4, producer N with epoch 0 and sequence 0",
                """  {"topic":"lines","partition":0,"offset":0,TIME,"key":"k","value":"\u001B[31m""" + Value + "\"}",
                "1",
                "k=\u001b[31m" + Value,
                "version: 0",
            ],
            result.Lines
        );
    }

    [PeerTheory(Need.Linux)]
    [InlineData("dump no-such", "no-such does not exist; specify a file, a partition directory or a data directory")]
    [InlineData("dump /dev", "there are no logs in /dev")]
    [InlineData("dump /etc/passwd", "/etc/passwd is not a log file")]
    [InlineData("verify /dev", "/dev contains no log and is not a data directory")]
    [InlineData("verify \"$DATA\"", "stop the broker first, or check a copy")]
    [InlineData("dump x -o xml", "-o xml: expected jsonl")]
    [Trait("Category", "Slow")]
    public async Task Invalid_log_command_fails_with_a_one_line_error(string words, string message)
    {
        var (code, output, errors) = await shell.RunAsync($"DATA={shell.Broker.DataDirectory}; barnabas log {words}");
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(message, Assert.Single(errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
