using System.Runtime.InteropServices;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks the loops when file descriptors run out, and when they are idle.</summary>
[Collection(nameof(WholeProcess))]
public sealed partial class DescriptorExhaustionTests
{
    private const int FileLimit = 7;

    [PeerTheory(Need.Linux)]
    [InlineData(TransportKind.Epoll)]
    [InlineData(TransportKind.Sockets)]
    [Trait("Category", "Slow")]
    public async Task Descriptor_exhaustion_rejects_new_connections_and_serves_existing_ones(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        using var old = server.Connect();
        AssertServed(old);

        await StartPoolThreadsAsync();
        var held = new List<SafeFileHandle>();
        var limits = SetFileLimit((ulong)Directory.GetFiles("/proc/self/fd").Length + 40);
        try
        {
            ExhaustDescriptors(held);
            for (var i = 0; i < 5; i++)
            {
                // The client's socket uses the freed descriptor.
                held[^1].Dispose();
                held.RemoveAt(held.Count - 1);
                using var refused = server.Connect();
                Assert.Null(refused.Receive());
                AssertServed(old);
                refused.Dispose();
                ExhaustDescriptors(held);
            }
        }
        finally
        {
            held.ForEach(handle => handle.Dispose());
            RestoreFileLimit(limits);
        }

        using var late = server.Connect();
        AssertServed(late);
        AssertServed(old);
        Assert.InRange(server.Server.RejectedCount, 5, 100);
        Assert.Contains(server.Notices, warn => warn.Contains("out of file descriptors", StringComparison.Ordinal));
    }

    [PeerTheory(Need.Linux)]
    [InlineData(TransportKind.Epoll, false)]
    [InlineData(TransportKind.Epoll, true)]
    [InlineData(TransportKind.Sockets, false)]
    public async Task Disconnect_of_a_muted_connection_causes_no_busy_loop(TransportKind kind, bool reset)
    {
        const int Rounds = 200;
        Request? waiting = null;
        var handler = new DelegateHandler(ApiKey.Metadata, request => Volatile.Write(ref waiting, request));
        await using var server = new TestServer(kind, TestServer.Table(handler, new EchoHandler(ApiKey.Heartbeat)));
        using var leaving = server.Connect();
        leaving.Send(TestClient.Frame(ApiKey.Metadata, 0, 1, []));
        leaving.Send(TestClient.Frame(ApiKey.Metadata, 0, 2, []));
        await TestServer.Until(() => Volatile.Read(ref waiting) is not null);
        leaving.Socket.LingerState = new System.Net.Sockets.LingerOption(reset, 0);
        leaving.Dispose();
        using var left = server.Connect();
        using var right = server.Connect();
        AssertServed(left);
        AssertServed(right);
        var before = server.Turns;
        for (var i = 0; i < Rounds; i++)
        {
            AssertServed(left);
            AssertServed(right);
        }

        // Each request takes one or two turns. A spinning loop would take thousands.
        Assert.InRange(server.Turns - before, Rounds, Rounds * 10);
        waiting!.Complete();
        await TestServer.Until(() => server.Server.ConnectionCount == 2 || Volatile.Read(ref waiting).CorrelationId == 2);
        if (server.Server.ConnectionCount == 3)
        {
            waiting.Complete();
        }

        await TestServer.Until(() => server.Server.ConnectionCount == 2);
    }

    [PeerTheory(Need.Linux)]
    [InlineData(TransportKind.Epoll)]
    [InlineData(TransportKind.Sockets)]
    [Trait("Category", "Slow")]
    public async Task Idle_connections_cost_no_turns_and_little_memory(TransportKind kind)
    {
        const int Connections = 400;
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        var clients = Enumerable.Range(0, 10).Select(_ => server.Connect()).ToList();
        clients.ForEach(AssertServed);
        var before = GC.GetTotalMemory(true);
        for (var i = 0; i < Connections; i++)
        {
            clients.Add(server.Connect());
            AssertServed(clients[^1]);
        }

        // This includes both ends of each connection and the runtime's socket objects.
        Assert.True((GC.GetTotalMemory(true) - before) / Connections <= 16 * 1024);
        var turns = server.Turns;
        using (var timer = new CountdownEvent(50))
        {
            // Wait for fifty timers, each of which takes one or two turns.
            foreach (var loop in server.Loops.Take(1))
            {
                var again = 0;
                ActionTimer? tick = null;
                tick = new ActionTimer(() =>
                {
                    timer.Signal();
                    if (++again < 50)
                    {
                        loop.Timers.Set(tick!, loop.NowUs + 1_000);
                    }
                });
                loop.Post(new ActionTask(() => loop.Timers.Set(tick, loop.NowUs + 1_000)));
            }

            Assert.True(timer.Wait(Polling.Limit));
        }

        Assert.InRange(server.Turns - turns, 50, 400);
        clients.ForEach(client => client.Dispose());
    }

    // The runtime needs descriptors to start a thread, and ends the process if the pool cannot grow.
    private static async Task StartPoolThreadsAsync()
    {
        const int Threads = 16;
        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(workers + Threads, ports);
        using var barrier = new Barrier(Threads);
        await Task.WhenAll(Enumerable.Range(0, Threads).Select(_ => Task.Run(() => barrier.SignalAndWait(Polling.Limit))));
        ThreadPool.SetMinThreads(workers, ports);
    }

    private static void ExhaustDescriptors(List<SafeFileHandle> held)
    {
        try
        {
            while (true)
            {
                held.Add(File.OpenHandle("/dev/null"));
            }
        }
        catch (IOException)
        {
            // No descriptor is left.
        }
    }

    private static void AssertServed(TestClient client)
    {
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        Assert.Equal([0, 0, 0, 1, 1], client.Receive());
    }

    private static ulong[] SetFileLimit(ulong limit)
    {
        var before = new ulong[2];
        Assert.Equal(0, GetLimit(FileLimit, before));
        Assert.Equal(0, SetLimit(FileLimit, [limit, before[1]]));
        return before;
    }

    private static void RestoreFileLimit(ulong[] limits) => Assert.Equal(0, SetLimit(FileLimit, limits));

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, [Out] ulong[] limits);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, ulong[] limits);
}
