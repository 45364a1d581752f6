using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Mirroring;

/// <summary>Kills and freezes <c>barnabas mirror run</c> while it copies from Barnabas to Apache Kafka.</summary>
[Trait("Category", "Slow")]
public sealed class CopyKillTests(ITestOutputHelper output) : IDisposable
{
    private const int Partitions = 3,
        RecordsPerWrite = 30;

    private readonly TempFolder _folder = new();
    private readonly List<ChildProcess> _instances = [];

    public void Dispose()
    {
        _instances.ForEach(instance =>
        {
            output.WriteLine($"instance {instance.Id}:\n{instance.Output}{instance.Errors}");
            instance.Dispose();
        });
        _folder.Dispose();
    }

    [ProgramFact]
    public async Task Kafka_has_each_record_once_and_a_group_continues_at_its_next_record()
    {
        using var target = BrokerProcess.Start(
            BrokerKind.Kafka,
            new Dictionary<string, string> { ["group.min.session.timeout.ms"] = "2000" }
        );
        using var source = BrokerProcess.Start(BrokerKind.Barnabas);
        await using var sourceAdmin = new Admin(new AdminOptions { BootstrapServers = source.Bootstrap });
        await using var targetAdmin = new Admin(new AdminOptions { BootstrapServers = target.Bootstrap });
        await sourceAdmin.Topics.CreateAsync(new NewTopic("orders", Partitions));
        await File.WriteAllLinesAsync(
            _folder.At("dr.properties"),
            [
                "name=dr",
                $"source.bootstrap.servers={source.Bootstrap}",
                $"target.bootstrap.servers={target.Bootstrap}",
                "topics=orders",
                "groups=billing",
                "target.session.timeout.ms=2000",
                "target.heartbeat.interval.ms=200",
                "target.compression.type=lz4",
                // A transaction is then almost always open when its instance is killed.
                "commit.interval.ms=300",
                "target.linger.ms=0",
            ]
        );
        using var stopping = new CancellationTokenSource();
        var writing = Task.Run(() => WriteAsync(source, stopping.Token));
        try
        {
            var first = Start();
            await WaitForProgressAsync(first, targetAdmin);
            var second = Start();
            first.Signal(ChildProcess.SigKill);
            await WaitForProgressAsync(second, targetAdmin);

            // The frozen instance resumes after the takeover, in the belief that it is still active.
            second.Signal(ChildProcess.SigStop);
            await WaitForProgressAsync(Start(), targetAdmin);
            second.Signal(ChildProcess.SigContinue);
            Polling.Until(() => second.Output.Contains("The mirror retries", StringComparison.Ordinal));
            _instances[^1].Signal(ChildProcess.SigTerm);
            Assert.Equal(0, _instances[^1].WaitForExit());
        }
        finally
        {
            await stopping.CancelAsync();
        }

        // Each group offset refers to a copy by an instance that has ended, so the translation has to search Kafka's log.
        await writing;
        var originals = Read(source);
        var unread = originals.ToDictionary(records => records.Key, records => records.Skip(records.Count() / 2).ToList());
        await sourceAdmin.Groups.SetOffsetsAsync(
            "billing",
            unread.ToDictionary(each => new TopicPartition("orders", each.Key), each => new GroupOffset(each.Value[0].Offset))
        );
        Polling.Until(() =>
            Read(target) is var found && originals.All(records => found[records.Key].Any(record => record.Text == records.Last().Text))
        );
        var copies = Read(target);
        Assert.All(originals, records => Assert.Equal(records.Select(each => each.Text), copies[records.Key].Select(each => each.Text)));

        var expected = unread
            .Select(each => (each.Key, copies[each.Key].Single(copy => copy.Text == each.Value[0].Text).Offset))
            .ToHashSet();
        var isTranslated = false;
        await Polling.Until(
            () => isTranslated,
            async () =>
                isTranslated = expected.SetEquals(
                    (await targetAdmin.Groups.GetOffsetsAsync("billing")).Select(each => (each.Key.Partition, each.Value.Offset))
                )
        );
        var continued = Command
            .Run("kcat", ["-b", target.Bootstrap, "-G", "billing", "-e", "-q", "-f", @"%k %s %T\n", "orders"])
            .Succeeded();
        Assert.Equal(
            unread.Values.SelectMany(records => records, (_, record) => record.Text).Order(),
            continued.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order()
        );
    }

    /// <summary>Writes numbered records in transactions, and aborts every fifth transaction.</summary>
    private static async Task WriteAsync(BrokerProcess source, CancellationToken stopping)
    {
        await using var producer = new Producer<string, byte[]>(
            new ProducerOptions { BootstrapServers = source.Bootstrap, TransactionalId = "writer" }
        );
        for (var round = 0; !stopping.IsCancellationRequested; round++)
        {
            await using var transaction = await producer.BeginTransactionAsync(CancellationToken.None);
            await Task.WhenAll(
                Enumerable
                    .Range(round * RecordsPerWrite, RecordsPerWrite)
                    .Select(number => producer.SendAsync("orders", $"{number}", Encoding.ASCII.GetBytes($"v{number}")).AsTask())
            );
            await (round % 5 == 4 ? transaction.AbortAsync(CancellationToken.None) : transaction.CommitAsync(CancellationToken.None));
            await Task.Delay(20, CancellationToken.None);
        }
    }

    /// <summary>Returns the committed records by partition, as librdkafka reads them.</summary>
    private static ILookup<int, (long Offset, string Text)> Read(BrokerProcess broker) =>
        Kcat.Consume(broker, "orders", "-X", "isolation.level=read_committed", "-f", @"%p %o %k %s %T\n")
            .Succeeded()
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(' ', 3))
            .ToLookup(fields => int.Parse(fields[0]), fields => (long.Parse(fields[1]), fields[2]));

    /// <summary>Waits until an instance has started the topic, and the target has then received a second's records.</summary>
    private static async Task WaitForProgressAsync(ChildProcess instance, Admin target)
    {
        Polling.Until(() => instance.Output.Contains("Copying orders", StringComparison.Ordinal));
        var (start, end) = (await GetEndAsync(), 0L);
        await Polling.Until(() => end > start + 200, async () => end = await GetEndAsync());

        async Task<long> GetEndAsync() => (await target.Topics.GetEndOffsetsAsync([new("orders", 0)])).Values.Single();
    }

    private ChildProcess Start()
    {
        _instances.Add(ChildProcess.Start(Checkout.Program, ["mirror", "run", _folder.At("dr.properties")]));
        return _instances[^1];
    }
}
