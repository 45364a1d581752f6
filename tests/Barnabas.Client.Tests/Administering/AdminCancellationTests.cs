using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

/// <summary>
/// Tests admin operations whose token is already cancelled. A lookup that starts anyway can finish before its caller waits, and would then
/// succeed in spite of the token.
/// </summary>
public sealed class AdminCancellationTests
{
    [Theory, InlineData(false), InlineData(true)]
    public async Task Lookup_with_a_cancelled_token_is_cancelled_before_it_starts(bool isForOffsets)
    {
        await using var client = new ClientCore(BrokersFixture.CreateSettings(Ports.Take()));
        var calls = new AdminCalls(client, timeoutMs: 600_000);
        Dictionary<TopicPartition, long> times = new() { [new("t", 0)] = OffsetLookup.Latest };

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => LookUp(new CancellationToken(canceled: true)));
        Assert.Equal(0, await CountMetadataRequests());

        // A token that is cancelled only during the wait shows that the count reveals a started lookup.
        using var later = new CancellationTokenSource();
        var started = LookUp(later.Token);
        Assert.NotEqual(0, await CountMetadataRequests());
        await later.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => started);

        Task LookUp(CancellationToken token) =>
            isForOffsets ? calls.FindOffsetsAsync(times, calls.Begin(token)) : calls.GetMetadataAsync(["t"], calls.Begin(token));

        // The client's loop runs its tasks in order, so it starts a lookup before it runs this task.
        Task<int> CountMetadataRequests() => client.CallAsync(() => client.Metadata.Requests);
    }
}
