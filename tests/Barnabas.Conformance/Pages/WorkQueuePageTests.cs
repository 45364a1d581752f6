using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the work queue page, and uses <c>consume --share</c> in the ways that could lose a record.</summary>
[Trait("Category", "Slow")]
public sealed class WorkQueuePageTests : IDisposable
{
    private const string Consume = "barnabas consume jobs --share -g workers";

    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Commands_print_what_the_page_shows()
    {
        _runner.Start("barnabas start --listen 9092");
        _runner.Run(Snippets.With("docs/develop/work-queues.md", "share.version=2"));
        foreach (var (command, output) in Snippets.In("docs/develop/work-queues.md", "console").SelectMany(Transcript.Parse))
        {
            Assert.Equal(output, Run(command).TrimEnd());
        }
    }

    [BrokerFact(Need.Linux)]
    public void Record_is_accepted_only_after_its_reader_has_taken_it()
    {
        _runner.Start("barnabas start --listen 9092");
        _runner.Run("barnabas topic create jobs -p 1; seq 6 | barnabas produce jobs");

        Assert.Contains("share group late skips the existing records of jobs", Run("barnabas consume jobs --share -g late --exit"));
        _runner.Run("barnabas group seek workers --share -t jobs --to start --execute");
        Assert.Equal("1\n2\n", _runner.Run($"{Consume} | head -n 2"));
        Assert.Contains("No space left on device", _runner.TryRun($"{Consume} 2>&1 > /dev/full").Text);

        // The reader exits once the record is in the pipe, without taking it.
        _runner.Run($"{Consume} -n 1 | bash -c 'until read -t 0; do sleep 0.05; done'");

        Assert.Equal(["3", "4", "5", "6"], _runner.Run($"{Consume} --exit").Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
        Assert.Contains("workers is a share group; add --share", Run("barnabas consume jobs -g workers || true"));
        Assert.Contains("use --from", Run($"{Consume} -X auto.offset.reset=earliest || true"));
        Assert.Contains("--share cannot be combined with --where", Run($"{Consume} --where 'offset > 1' || true"));
        Assert.Contains("\"protocol\":\"Share\"", Run("barnabas group list -o jsonl"));
        _runner.Run("barnabas group seek workers --all-topics --to 5 --execute");
        Assert.Equal("6\n", _runner.Run($"{Consume} --exit"));
        _runner.Run("barnabas group delete workers --execute");
    }

    private string Run(string command) => _runner.Run($"{{ {command}; }} 2>&1");
}
