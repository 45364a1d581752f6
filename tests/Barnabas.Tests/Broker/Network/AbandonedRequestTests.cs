using Barnabas.Broker.Config;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Tests clients that stop in the middle of a request, as those of a failed host do.</summary>
public sealed class AbandonedRequestTests
{
    [Theory]
    [InlineData(100_000, true)]
    [InlineData(100_000_000, false)]
    public async Task Incomplete_request_is_dropped_only_if_its_memory_is_needed(int maxBytes, bool isDropped)
    {
        var time = new ManualTime();
        var limits = new NetworkLimits { MaxQueuedRequestBytes = maxBytes, MaxIdleMs = 0 };
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), limits, time);
        using var paused = server.Connect();
        using var other = server.Connect();
        var frame = TestClient.Frame(ApiKey.Heartbeat, 0, 1, new byte[200_000]);
        paused.Send(frame.AsSpan(..^1));
        await TestServer.Until(() => server.Server.RequestBytesHeld >= 200_000);

        other.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 2, [1]));
        await Polling.Until(async () =>
        {
            time.Advance(TimeSpan.FromMicroseconds(2 * NetworkLimits.MaxRequestPauseUs));
            await server.WaitForLoopClocks();
            return other.Socket.Available > 0;
        });
        paused.Send(isDropped ? [] : frame.AsSpan(^1..));
        Assert.Equal(isDropped, paused.Receive() is null);
    }
}
