using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
[Trait("Category", "Slow")]
public sealed class TransactionCommandTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    public async Task Open_transaction_is_listed_and_aborted_only_with_execute()
    {
        await shell.RunAsync("barnabas topic create paid");
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = shell.Broker.BootstrapServers, TransactionalId = "till" }
        );
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("paid", "k", "v");

        var result = await shell.RunAsync(
            """
            barnabas txn list -o jsonl | grep till
            barnabas txn describe till -o jsonl
            barnabas txn abort till
            barnabas txn list -o jsonl | grep -o 'till.*Ongoing'
            barnabas txn abort till --execute > done
            barnabas topic describe paid > seen
            """
        );
        Assert.Matches("""^{"transaction":"till","state":"Ongoing","producer":\d+,"openSince":"20.*Z","partitions":1}$""", result.Lines[0]);
        Assert.Matches("""^{"topic":"paid","partition":0,"firstOffset":0,"lastWritten":"20.*Z"}$""", result.Lines[1]);
        Assert.Matches("^paid +0 +0 +20", result.Lines[3]);
        Assert.Matches("till.*Ongoing", result.Lines[4]);
        Assert.Contains("Nothing was changed. Add --execute to apply this plan.", result.Errors);
        await Assert.ThrowsAnyAsync<BarnabasException>(() => transaction.CommitAsync());
        var again = await shell.RunAsync("barnabas txn abort till --execute");
        Assert.Equal((1, ""), (again.Code, again.Output));
        Assert.Contains("till has no open transaction", again.Errors);
        Assert.Contains(
            "there is no transactional ID 'tilll'; did you mean 'till'?",
            (await shell.RunAsync("barnabas txn describe tilll")).Errors
        );
    }

    [PeerFact(Need.Linux)]
    public async Task Hanging_transaction_is_found_by_topic_and_aborted()
    {
        await shell.RunAsync("barnabas topic create lost");
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = shell.Broker.BootstrapServers, TransactionalId = "known" }
        );
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync("lost", "k", "by right");
        using (var client = new WireClient(shell.Broker.Port))
        {
            var batch = PartitionServer.Batch(
                new BatchOptions
                {
                    ProducerId = 4711,
                    ProducerEpoch = 3,
                    BaseSequence = 0,
                    IsTransactional = true,
                },
                "stray"
            );
            var response = client.Call<ProduceResponse>(
                new ProduceRequest
                {
                    TransactionalId = "stray",
                    Acks = -1,
                    TimeoutMs = 30_000,
                    TopicData = [new() { Name = "lost", PartitionData = [new() { Index = 0, Records = batch }] }],
                },
                9
            );
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }

        var result = await shell.RunAsync("barnabas txn abort --topic lost; barnabas txn abort --topic lost --execute");
        Assert.Equal(4, result.Lines.Length);
        Assert.All([result.Lines[1], result.Lines[3]], line => Assert.Matches("^lost +0 +4711 +1 +20", line));
        Assert.Contains("lost has no hanging transaction", (await shell.RunAsync("barnabas txn abort --topic lost")).Errors);
        await transaction.CommitAsync();
    }
}
