using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Runs without parallelism, because it blocks the whole thread pool.</summary>
[CollectionDefinition("blocked pool", DisableParallelization = true)]
[Collection("blocked pool")]
[Trait("Category", "Slow")]
public sealed class BlockedPoolTests
{
    [Fact]
    public void Heartbeats_continue_while_handlers_block_the_thread_pool()
    {
        const int Handlers = 24,
            Threads = 4;
        using var broker = new Synchronous<EmbeddedBroker>(
            EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = BrokersFixture.Settings })
        );
        BrokersFixture.CreateTopic(broker.Value.Port, "t");
        for (var i = 0; i < 2 * Handlers; i++)
        {
            WrittenRecords.Write(broker.Value.Port, "t", 0, i.ToString());
        }

        var release = new ManualResetEventSlim(); // Not disposed, because other threads can still wait after the test.
        using var consumer = new Synchronous<Consumer<byte[], string>>(
            Task.FromResult(new Consumer<byte[], string>(new(BrokersFixture.CreateSettings(broker.Value.Port)), Reader.Member("g")))
        );
        consumer.Value.Subscribe("t");
        ThreadPool.GetMaxThreads(out var threads, out var ports);
        var blocked = 0;
        try
        {
            Assert.True(ThreadPool.SetMaxThreads(Threads, ports));
            var handling = consumer.Value.HandleAsync(
                (_, _) =>
                {
                    Interlocked.Increment(ref blocked);
                    release.Wait();
                    return default;
                },
                Handlers
            );
            Polling.Until(() => consumer.Value.Assignment.Count == 1 && Volatile.Read(ref blocked) > 0);
            for (var i = 0; i < Handlers; i++)
            {
                ThreadPool.QueueUserWorkItem(_ => release.Wait());
            }

            Polling.Until(() => ThreadPool.PendingWorkItemCount > Threads && ThreadPool.ThreadCount >= Threads);
            broker.Value.Faults.Add(ApiKey.Heartbeat, new RequestFault { Delay = TimeSpan.FromMilliseconds(1) }, times: 10);
            Polling.Until(() => broker.Value.Faults.Pending == 0);
            Assert.Single(consumer.Value.Assignment);
        }
        finally
        {
            release.Set();
            ThreadPool.SetMaxThreads(threads, ports);
        }
    }

    /// <summary>Creates and disposes an object synchronously, so that the test itself needs no pool thread.</summary>
    private sealed class Synchronous<T>(Task<T> creation) : IDisposable
        where T : IAsyncDisposable
    {
        public T Value { get; } = creation.GetAwaiter().GetResult();

        public void Dispose() => Value.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }
}
