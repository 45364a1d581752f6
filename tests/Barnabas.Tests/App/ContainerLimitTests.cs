using System.Globalization;
using System.Net;
using System.Text;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Security.Tls;

namespace Barnabas.Tests.App;

/// <summary>Runs the program with TLS in a cgroup with 256 MiB and one CPU.</summary>
[Trait("Category", "Slow")]
public sealed class ContainerLimitTests : IDisposable
{
    private const int Partitions = 2000,
        Connections = 500,
        Producers = 50,
        PartitionsPerRequest = 8,
        Rounds = 2,
        Consumers = 4,
        Keys = 1_000_000;

    private static readonly TimeSpan Limit = 10 * Polling.Limit;
    private readonly TempFolder _folder = new();
    private readonly SecretVolume _secret = new("CN=node");
    private readonly ControlGroup _memory = new("memory") { ["memory.limit_in_bytes"] = "256M", ["memory.swappiness"] = "0" },
        _cpu = new("cpu") { ["cpu.cfs_quota_us"] = "100000" };
    private readonly List<TlsClient> _clients = [];
    private readonly int _port = Ports.Take();

    public void Dispose()
    {
        foreach (var resource in (IDisposable[])[.. _clients, _memory, _cpu, _secret, _folder])
        {
            resource.Dispose();
        }
    }

    [PeerFact(Need.LongRun, Need.ControlGroups, Need.Kcat)]
    public async Task Broker_serves_more_concurrent_data_than_it_has_memory()
    {
        using var broker = Start();
        var threads = Directory.GetDirectories($"/proc/{broker.Id}/task").Select(ReadThreadName);
        Assert.Single(threads, name => name.Contains("io-", StringComparison.Ordinal));
        _clients.AddRange(Enumerable.Range(0, Connections).Select(_ => new TlsClient(new IPEndPoint(IPAddress.Loopback, _port))));
        _clients.ForEach(client => client.Socket.ReceiveTimeout = (int)Limit.TotalMilliseconds);
        Create("t", Partitions);
        Create("compacted", 1, ("cleanup.policy", "compact"), ("segment.ms", "1000"), ("min.cleanable.dirty.ratio", "0"));

        var (small, large) = (PartitionServer.Batch("x"), PartitionServer.Batch(new string('x', 1_000_000)));
        const int PartitionsPerConnection = Partitions / Connections,
            LargeRecords = Producers * PartitionsPerRequest * Rounds;
        foreach (var (index, client) in _clients.Index())
        {
            Produce(client, Enumerable.Range(index * PartitionsPerConnection, PartitionsPerConnection), small);
        }

        // As on a slow network, the first requests overlap: they stay incomplete for as long as the broker accepts further ones.
        var accepted = 0;
        var saturated = new Lazy<bool>(() =>
        {
            int seen;
            do
            {
                seen = Volatile.Read(ref accepted);
            } while (SpinWait.SpinUntil(() => Volatile.Read(ref accepted) > seen, TimeSpan.FromSeconds(2)));
            return true;
        });

        void Pause()
        {
            Interlocked.Increment(ref accepted);
            _ = saturated.Value;
        }

        void ProduceLarge(int index)
        {
            for (var round = 0; round < Rounds; round++)
            {
                Produce(_clients[index], Enumerable.Range(index * PartitionsPerRequest, PartitionsPerRequest), large, Pause);
            }
        }

        void Consume(int index)
        {
            var sizes = RunKcat(["-G", $"g{index}", "-o", "beginning", "-c", $"{Partitions + LargeRecords}", "-f", "%S\n", "t"]);
            Assert.Equal(Partitions + (LargeRecords * 1_000_000L), sizes.Sum(size => long.Parse(size, CultureInfo.InvariantCulture)));
        }

        var load = Task.WhenAll([.. Run(Producers, ProduceLarge), .. Run(Consumers, Consume), .. Run(1, _ => Compact())]);
        Polling.Until(() => load.IsCompleted || broker.HasExited, limit: Limit);
        Assert.False(broker.HasExited, _memory["memory.oom_control"] + broker.Errors);
        await load;
        var oversized = PartitionServer.Batch(new BatchOptions { Compression = CompressionType.Zstd }, new string('x', 100_000_000));
        var rejection = _clients[0].Call<ProduceResponse>(PartitionServer.Produce(-1, (0, oversized)), 9);
        Assert.Equal(ErrorCode.MessageTooLarge, rejection.Responses[0].PartitionResponses[0].ErrorCode);
        TestContext.Current.TestOutputHelper!.WriteLine(File.ReadAllText($"/proc/{broker.Id}/status"));
        Assert.DoesNotContain("memory is nearly exhausted", broker.Output);
        Assert.NotEqual("0\n", _memory["memory.failcnt"]);
        broker.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, broker.WaitForExit(Limit));
    }

    private static string ReadThreadName(string task)
    {
        try
        {
            return File.ReadAllText(Path.Join(task, "comm"));
        }
        catch (IOException)
        {
            // A thread of the startup has ended.
            return "";
        }
    }

    private static IEnumerable<Task> Run(int count, Action<int> work) =>
        Enumerable
            .Range(0, count)
            .Select(index => Task.Factory.StartNew(() => work(index), default, TaskCreationOptions.LongRunning, TaskScheduler.Default));

    private static void Produce(TlsClient client, IEnumerable<int> partitions, byte[] batch, Action? pause = null)
    {
        var request = PartitionServer.Produce(-1, [.. partitions.Select(index => (index, batch))]);
        var response = client.Call<ProduceResponse>(request, 9, pause);
        Assert.All(response.Responses[0].PartitionResponses, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
    }

    private void Compact()
    {
        void Write(string lines) => RunKcat(["-P", "-t", "compacted", "-K:", "-z", "zstd"], lines);
        foreach (var value in (string[])["old", "new"])
        {
            Write(string.Concat(Enumerable.Range(0, Keys).Select(key => $"{key}:{value}\n")));
        }

        Polling.Until(
            () =>
            {
                Write("roll:roll\n");
                return RunKcat(["-C", "-t", "compacted", "-c", "1"]) is ["new"];
            },
            limit: Limit
        );
        Assert.Equal(Keys, RunKcat(["-C", "-t", "compacted", "-e"]).Count(value => value == "new"));
    }

    private string[] RunKcat(string[] arguments, string input = "") =>
        Command
            .Run(
                "kcat",
                ["-q", "-b", $"localhost:{_port}", "-X", "security.protocol=SSL", "-X", $"ssl.ca.location={_secret.Ca}", .. arguments],
                Encoding.ASCII.GetBytes(input),
                Limit
            )
            .Succeeded()
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private void Create(string name, int partitions, params (string Key, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
        };
        topic.Configs = [.. configs.Select(each => new CreateTopicsRequest.CreatableTopicConfig { Name = each.Key, Value = each.Value })];
        var request = new CreateTopicsRequest { TimeoutMs = (int)Limit.TotalMilliseconds, Topics = [topic] };
        Assert.Equal(ErrorCode.None, _clients[0].Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
    }

    private ChildProcess Start()
    {
        File.WriteAllText(
            _folder.At("server.properties"),
            $"""
            listeners=SSL://localhost:{_port},CONTROLLER://127.0.0.1:0
            listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT
            inter.broker.listener.name=SSL
            ssl.keystore.location={_secret.Certificate}
            barnabas.ssl.keystore.key.location={_secret.Key}
            log.cleaner.backoff.ms=1000
            """
        );
        var script = $"{_memory.EnterCommand}; {_cpu.EnterCommand}; unset DOTNET_PROCESSOR_COUNT; exec \"$0\" start server.properties";
        var broker = ChildProcess.Start("/bin/sh", ["-ec", script, ProgramTests.Program], _folder.Path);
        Polling.Until(() => broker.HasExited || broker.Output.Contains("\"ready\"", StringComparison.Ordinal));
        Assert.False(broker.HasExited, broker.Errors);
        return broker;
    }
}
