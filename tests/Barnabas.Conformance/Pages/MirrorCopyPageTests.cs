using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the page about copy mode between two brokers that grant only the page's permissions.</summary>
[Trait("Category", "Slow")]
public sealed partial class MirrorCopyPageTests : IDisposable
{
    private const string Target = "-b 127.0.0.1:9192";

    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public async Task Commands_print_what_the_page_shows()
    {
        var (sourcePort, targetPort, httpPort) = (Ports.Take(), Ports.Take(), Ports.Take());
        PageRunner.WaitUntilReady(Launch("source", 9092, sourcePort), Launch("target", 9192, targetPort));
        _runner.Run($"echo … | barnabas user add mirror; echo … | barnabas user add mirror {Target}");
        _runner.Run(string.Concat(Snippets.Under("docs/operate/mirror-copy.md", "Authorize a mirror")));
        _runner.Run("barnabas topic create orders payments -p 1; seq 3 | barnabas produce orders");
        _runner.Run("barnabas consume orders -g billing --from start -n 2");

        // The file is saved as on Windows.
        var file =
            _runner.Adapt(Snippets.With("docs/operate/mirror-copy.md", "name=dr"))
            + $"{Authenticate("source", sourcePort)}{Authenticate("target", targetPort)}http.listen={httpPort}\n"
            + "target.session.timeout.ms=120000\n";
        await File.WriteAllTextAsync(_runner.At("dr.properties"), file.ReplaceLineEndings("\r\n"), Encoding.UTF8);
        var run = Snippets.With("docs/operate/mirror-copy.md", "mirror run").Trim();
        var mirror = _runner.Launch(run);
        WaitForStatus(@"orders +mirroring +0 .*\npayments +mirroring +0 (.*\n)+.*were translated");
        Polling.Until(() => _runner.TryRun($"barnabas group lag billing -o jsonl {Target}").Text.Contains("\"committed\":2,"));
        Follow(Snippets.With("docs/operate/mirror-copy.md", "$ barnabas mirror status"));
        Assert.Equal("3\n", _runner.Run($"barnabas consume orders -g billing -n 1 {Target}"));
        Assert.Matches(@"\ndr +\S+ +mirroring +2 +orders,pay\.\*\n", _runner.Run($"barnabas mirror list {Target}"));
        Assert.Contains("runs in copy mode", _runner.TryRun($"barnabas mirror promote dr --execute {Target}").Errors);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{httpPort}") };
        Assert.Equal(
            FindMetrics(await File.ReadAllTextAsync(Checkout.At("docs/reference/metrics.md"))),
            FindMetrics(await http.GetStringAsync("/metrics"))
        );

        PageRunner.Stop(mirror);
        WaitForStatus("orders +stopped");
        _runner.Run("seq 4 6 | barnabas produce orders; barnabas topic trim orders --before 5 --execute");
        mirror = _runner.Launch(run);
        WaitForStatus("orders +failed");
        Assert.Equal("degraded", (await (await http.GetAsync("/health")).Content.ReadAsStringAsync()).Trim());
        Assert.Contains("no loss has stopped", _runner.TryRun($"barnabas mirror skip dr payments --execute {Target}").Errors);
        Follow(Snippets.With("docs/operate/mirror-copy.md", "mirror skip"));
        Assert.Equal("1\n2\n3\n6\n", _runner.Run($"barnabas consume orders --from start -n 4 {Target}"));

        PageRunner.Stop(mirror);
        _runner.Run(Snippets.With("docs/operate/mirror-copy.md", "topic delete"));
        Polling.Until(() => _runner.Run($"barnabas mirror list -o jsonl {Target}").Length == 0);
    }

    private static string Authenticate(string side, int port) =>
        $"""
            {side}.bootstrap.servers=127.0.0.1:{port}
            {side}.security.protocol=SASL_PLAINTEXT
            {side}.sasl.mechanism=SCRAM-SHA-512
            {side}.sasl.username=mirror
            {side}.sasl.password={PageRunner.Password}

            """;

    private static string[] FindMetrics(string text) => [.. Metric().Matches(text).Select(match => match.Value).Distinct().Order()];

    private static string Normalize(string output) => Varying().Replace(output.TrimEnd(), " ");

    [GeneratedRegex(@"barnabas_mirror_copy_\w+")]
    private static partial Regex Metric();

    // Cluster IDs, ports, durations and the widths of columns.
    [GeneratedRegex(@"(^Cluster \S+|:\d{4,5}\b|\d+\.\d s| )+")]
    private static partial Regex Varying();

    private ChildProcess Launch(string name, int port, int saslPort)
    {
        _runner.Write(
            $"{name}.properties",
            "process.roles=broker,controller",
            "node.id=1",
            $"log.dirs={name}",
            "controller.listener.names=CONTROLLER",
            $"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},SASL_PLAINTEXT://127.0.0.1:{saslPort}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port + 1}",
            "sasl.enabled.mechanisms=SCRAM-SHA-512",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            "group.initial.rebalance.delay.ms=0"
        );
        return _runner.Launch($"barnabas start {name}.properties");
    }

    private void WaitForStatus(string pattern) =>
        Polling.Until(() => Regex.IsMatch(_runner.TryRun($"barnabas mirror status dr {Target}").Text, pattern));

    private void Follow(string block)
    {
        foreach (var (command, output) in Transcript.Parse(block))
        {
            // A call can time out on a busy host, and the status remembers that.
            Assert.Equal(Normalize(output), Normalize(_runner.Run($"{{ {command}; }} 2>&1 | sed '/the last error was/d'")));
        }
    }
}
