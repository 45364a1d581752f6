using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Web;

public sealed class ConsoleTests(ITestOutputHelper output)
{
    private static readonly string Folder = Checkout.At("tests/Browser");

    [PeerFact(Need.Node, Need.Browser)]
    public void Main_flows_work_in_Chromium()
    {
        var result = BrowserScript.Run("console.test.js", TimeSpan.FromMinutes(15));
        output.WriteLine(Regex.Match(result.Text, "flaky: .*").Value);
        Assert.True(
            result.ExitCode == 0,
            result.Text[Math.Max(result.Text.IndexOf("failing tests", StringComparison.Ordinal), 0)..] + result.Errors
        );
    }

    [PeerFact(Need.Browser)]
    public void Scripts_pass_ESLint_and_the_type_checker() => Command.Run("npm", ["--prefix", Folder, "run", "check"]).Succeeded();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_node_of_a_local_cluster_serves_the_console_and_stops_with_a_tail_open()
    {
        using var data = new TempFolder();
        using var cluster = ChildProcess.Start(Checkout.Program, ["start", "--nodes", "3", "--listen", "0", "--data", data.Path]);
        Polling.Until(() => Regex.IsMatch(cluster.Output, "\"message\":\"ready\".*}\n"));
        var ready = JsonDocument.Parse(cluster.Output.Split('\n').First(line => line.Contains("\"message\":\"ready\""))).RootElement;
        var consoles = ready.GetProperty("console").GetString()!.Split(", ");
        Command.Run(Checkout.Program, ["topic", "create", "orders", "--brokers", ready.GetProperty("clients")[0].GetString()!]).Succeeded();
        using var http = new HttpClient { Timeout = Polling.Limit };
        Assert.Equal(3, consoles.Length);
        foreach (var url in consoles)
        {
            await GetUntilAsync(http, $"{url}/topics", ">orders<");
        }

        using var tail = await http.GetAsync($"{consoles[0]}/tail?topic=orders", HttpCompletionOption.ResponseHeadersRead);
        cluster.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, cluster.WaitForExit());
    }

    [PeerFact(Need.Kafka)]
    public async Task Separate_console_works_against_Apache_Kafka()
    {
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka);
        void Run(string line, string input = "") =>
            Command
                .Run(Checkout.Program, [.. line.Split(' '), "--brokers", kafka.Bootstrap], System.Text.Encoding.UTF8.GetBytes(input))
                .Succeeded();
        Run("topic create orders");
        Run("produce orders", "{\"n\": 1}\n{\"n\": 2}\n");
        Run("group seek billing --topic orders --to 1 --execute");
        var words = Snippets.With("docs/operate/console.md", "barnabas console").Trim().Replace("kafka1:9092", kafka.Bootstrap).Split(' ');
        using var console = ChildProcess.Start(Checkout.Program, [.. words[1..], "--listen", "0"]);
        Polling.Until(() => console.Output.Contains(" for the cluster"));
        using var http = new HttpClient { BaseAddress = new Uri(console.Output.Split(' ')[1]), Timeout = Polling.Limit };
        (string Url, string Pattern)[] pages =
        [
            ("", "(?s)The cluster is healthy.*No charts"),
            ("topics", ">orders<"),
            ("topic?topic=orders", "in the log"),
            ("groups", @"(?s)>billing<.*>1</span>.*\d (s|ms|min)<"),
            ("search?topic=orders&filter=value.n==2", "1 record matched"),
            ("record?topic=orders&partition=0&offset=0", "committed past it"),
            ("topic-config?topic=orders", "cleanup.policy"),
            ("cluster", "Broker 1"),
            ("quorum", "metadata.version"),
            ("broker?broker=1", "would cause an outage"),
            ("clients", "Only Barnabas brokers"),
            ("acls", "no authorizer"),
            ("schedules", "There is no schedule topic"),
        ];
        foreach (var (url, pattern) in pages)
        {
            await GetUntilAsync(http, url, pattern);
        }

        console.Signal(ChildProcess.SigTerm);
        Assert.Equal((0, ""), (console.WaitForExit(), console.Errors));
        var exposed = Command.Run(Checkout.Program, ["console", "--brokers", kafka.Bootstrap, "--listen", "0.0.0.0:0"]);
        Assert.Contains("would be reachable from other hosts", exposed.Errors);
    }

    private static Task GetUntilAsync(HttpClient http, string url, string pattern)
    {
        var page = "";
        return Polling.Until(
            () => Regex.IsMatch(page, pattern),
            async () =>
            {
                await Task.Delay(page.Length == 0 ? 0 : 200);
                page = await (await http.GetAsync(url)).Content.ReadAsStringAsync();
            },
            $"{pattern} in {url}"
        );
    }
}
