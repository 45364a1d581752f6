using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>The commands and files of docs/cluster.md.</summary>
public sealed partial class ClusterPageTests : IDisposable
{
    private static readonly string[] Files = ["first.properties", "second.properties", "third.properties"];
    private readonly Reader _reader = new();

    public void Dispose() => _reader.Dispose();

    [ProgramFact]
    public void One_program_runs_three_nodes_of_which_one_can_be_stopped()
    {
        var program = _reader.Start($"{Snippets.With("docs/cluster.md", "--nodes 3").TrimEnd()} --listen 0");
        _reader.Brokers = JsonDocument.Parse(Reader.ReadyLine(program)!).RootElement.GetProperty("clients")[0].GetString()!;
        _reader.Greet();
        var command = Snippets.With("docs/cluster.md", "can-stop");
        Assert.Equal("yes\n", Patiently.Ask(() => _reader.Try(command), answer => answer.ExitCode != 0).Text);
        Reader.Stop(program);
        Assert.Equal(3, Directory.GetDirectories(_reader.At("data"), "greetings-0", SearchOption.AllDirectories).Length);
    }

    [BrokerFact(Need.Program, Need.Peer)]
    public void Three_files_make_a_cluster_whose_partitions_move()
    {
        StartThree(Snippets.With("docs/cluster.md", "node.id=1"));
        _reader.Run("barnabas kafka-topics --bootstrap-server 127.0.0.1:9092 --create --topic orders --replica-assignment 1,1,1");
        _reader.Greet(topic: "orders");
        _reader.Write("topics.json", Topics().Match(File.ReadAllText(Checkout.At("docs/cluster.md"))).Value);
        using var tools = new KafkaTools();
        var commands = Snippets.Commands(Snippets.With("docs/cluster.md", "kafka-reassign-partitions"));
        _reader.Write("plan.json", Run(commands[0]).TrimEnd().Split('\n')[^1]);
        Run(commands[1]);
        Assert.Equal(3, Patiently.Ask(() => Run(commands[2]), text => text.Contains("in progress", StringComparison.Ordinal)).Split("is completed").Length - 1);
        Assert.All(["data-2", "data-3"], data => Assert.Single(Directory.GetDirectories(_reader.At(data), "orders-*")));
        Assert.Equal("hello\n", _reader.Run("barnabas consume orders --from start -n 1"));

        string Run(string command)
        {
            var words = _reader.Adapt(command).Split(' ');
            return tools.Run(words[0]["kafka-".Length..], [.. words[1..].Select(word => word.EndsWith(".json", StringComparison.Ordinal) ? _reader.At(word) : word)]);
        }
    }

    [ProgramTheory]
    [InlineData(false), InlineData(true)]
    public void The_last_of_three_controllers_is_rescued(bool comeAndGo)
    {
        var file = Snippets.With("docs/cluster.md", "node.id=1");
        var servers = Snippets.With("docs/cluster.md", "controller.quorum.bootstrap.servers=");
        var nodes = StartThree(comeAndGo ? Voters().Replace(file, servers) : file);

        // Where they come and go, one votes alone until it has added the others.
        Patiently.Until(() => _reader.Try("barnabas cluster can-stop 1 -b 127.0.0.1:9092").ExitCode == 0);
        _reader.Run("barnabas kafka-topics --bootstrap-server 127.0.0.1:9092 --create --topic greetings --replica-assignment 1");
        _reader.Greet();
        Array.ForEach(nodes, node => node.Signal(Child.SigKill));
        Array.ForEach(nodes, node => node.WaitForExit());

        var command = Snippets.With("docs/cluster.md", "cluster rescue").TrimEnd();
        Assert.Contains("--execute", _reader.Run($"{command} 2>&1"));
        _reader.Run($"{command} --execute");
        _reader.Start($"barnabas start {Files[0]}");
        Assert.Equal("hello\n", _reader.Run("barnabas consume greetings --from start -n 1"));
    }

    [GeneratedRegex("""\{"version": 1, "topics"[^`]*""")]
    private static partial Regex Topics();

    [GeneratedRegex(@"controller\.quorum\.voters=.*\n")]
    private static partial Regex Voters();

    private Child[] StartThree(string first)
    {
        _reader.Write(Files[0], first);
        for (var i = 1; i < Files.Length; i++)
        {
            _reader.Write(Files[i], first, $"node.id={i + 1}", $"listeners=PLAINTEXT://127.0.0.1:9{i}92,CONTROLLER://127.0.0.1:9{i}93", $"log.dirs=data-{i + 1}");
        }

        Child[] nodes = [.. Files.Select(file => _reader.Launch($"./barnabas start {file} --strict"))];
        Reader.AwaitReady(nodes);
        return nodes;
    }
}
