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

    [Theory, InlineData(true), InlineData(false)]
    public async Task Abandoned_request_is_dropped_after_a_shortage_has_ended_or_begun_elsewhere(bool hasEnded)
    {
        const int ElsewhereBytes = 900_000;
        var time = new ManualTime();
        var limits = new NetworkLimits { MaxQueuedRequestBytes = 1_000_000, MaxIdleMs = 0 };
        await using var server = new TestServer(Transports.Any, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), limits, time);
        var admission = server.Server.Admission;
        using var paused = server.Connect();
        using var other = server.Connect();
        var frame = TestClient.Frame(ApiKey.Heartbeat, 0, 1, new byte[200_000]);
        paused.Send(frame.AsSpan(..100));
        await TestServer.Until(() => admission.Bytes > 0);

        // A loop sees the requests of other loops only in this count.
        admission.AddBytes(hasEnded ? ElsewhereBytes : 0);
        paused.Send(frame.AsSpan(100..70_000));
        await TestServer.Until(() => hasEnded ? admission.HasFrameOverLimit : admission.Bytes >= 200_000);
        await server.WaitForLoopClocks();
        admission.AddBytes(hasEnded ? -ElsewhereBytes : ElsewhereBytes);

        other.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 2, [1]));
        await Polling.Until(async () =>
        {
            time.Advance(TimeSpan.FromMicroseconds(2 * NetworkLimits.MaxRequestPauseUs));
            await server.WaitForLoopClocks();
            return other.Socket.Available > 0 && !admission.HasFrameOverLimit;
        });
        Assert.Null(paused.Receive());
        Assert.NotNull(other.Receive());
        admission.ReleaseBytes(hasEnded ? 0 : ElsewhereBytes, null);
        other.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 3, new byte[2_000_000]));
        Assert.NotNull(other.Receive());
    }
}
