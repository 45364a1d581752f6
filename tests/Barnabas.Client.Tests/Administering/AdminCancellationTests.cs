using Barnabas.Broker;

namespace Barnabas.Client.Tests.Administering;

/// <summary>Tests admin operations whose token is already cancelled.</summary>
public sealed class AdminCancellationTests
{
    [Fact]
    public async Task Lookups_are_cancelled_even_if_their_result_would_arrive_before_the_wait()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        await admin.Topics.ListAsync();
        var deadline = admin.Calls.Begin(new CancellationToken(canceled: true));
        Dictionary<TopicPartition, long> times = [];

        // The client's loop only sometimes finishes before the caller waits.
        for (var i = 0; i < 2_000; i++)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => admin.Calls.FindOffsetsAsync(times, deadline));
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => admin.Calls.GetMetadataAsync([], deadline));
        }
    }
}
