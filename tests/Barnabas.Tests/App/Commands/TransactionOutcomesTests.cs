using Barnabas.App.Commands.LogFiles;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Client;
using Barnabas.Client.Reading;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests how <c>log dump</c> determines whether a record was committed.</summary>
[Collection(CommandsCollection.Name)]
public sealed class TransactionOutcomesTests(CommandShell shell)
{
    [Fact]
    public async Task Corrupt_abort_marker_does_not_let_the_next_commit_revive_its_records()
    {
        var topic = await shell.CreateTopicAsync();
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = shell.Broker.BootstrapServers, TransactionalId = topic }
        );
        foreach (var commits in (bool[])[false, true, true])
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(topic, "k", "v");
            await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
        }

        // Each batch gets a separate segment, so that no marker is in the same file as its records. The last transaction is omitted.
        var path = Path.Join(shell.Broker.DataDirectory, $"{topic}-0", "00000000000000000000.log");
        using var file = new BatchFile(new FileDisk().Open(path, FileOpen.Read));
        using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var batches = Enumerable
            .Range(0, 4)
            .Select(_ =>
            {
                Assert.True(file.MoveNext());
                var bytes = new byte[file.NextPosition - file.Position];
                stream.ReadExactly(bytes);
                return (file.Header, Bytes: bytes);
            })
            .ToList();
        Assert.Equal((TransactionLabels.Aborted, null), FindOutcomes());
        batches[1].Bytes[^1] ^= 1;
        Assert.Equal((TransactionLabels.Unresolved, null), FindOutcomes());

        (string?, string?) FindOutcomes()
        {
            var outcomes = new TransactionOutcomes(
                batches.Select(batch => new FileDisk().Open(shell.Save(batch.Bytes), FileOpen.Read)),
                default
            );
            return (outcomes.Find(batches[0].Header), outcomes.Find(batches[2].Header));
        }
    }
}
