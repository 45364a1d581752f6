using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Platform;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests the sizes that follow from the memory limit.</summary>
public sealed class MemoryProfileTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData("queued.max.request.bytes", 24)]
    [InlineData("socket.request.max.bytes", 48)]
    [InlineData("log.cleaner.dedupe.buffer.size", 12)]
    [InlineData("barnabas.log.journal.cache.bytes", 12)]
    [InlineData("barnabas.schedule.memory.bytes", 24)]
    public void Default_is_lowered_unless_the_key_is_set_or_memory_is_ample(string key, long lowered)
    {
        Assert.Equal(lowered * MiB, Load(192).Long(key));
        Assert.Equal(300 * MiB, Load(192, KeyValuePair.Create(key, $"{300 * MiB}")).Long(key));
        Assert.DoesNotContain(key, Load(4096).Static.Keys);
    }

    [Theory]
    [InlineData("log.cleaner.threads", "16", "log.cleaner.dedupe.buffer.size", 32)]
    [InlineData("message.max.bytes", "67108864", "socket.request.max.bytes", 65)]
    [InlineData("log.dirs", "a,b,c", "barnabas.log.journal.cache.bytes", 4)]
    public void Lowered_default_fits_the_related_settings(string related, string value, string key, long expected) =>
        Assert.Equal(expected * MiB, Load(192, KeyValuePair.Create(related, value)).Long(key));

    [Theory]
    [InlineData(64, 192, 6)]
    [InlineData(64, 4096, 64)]
    [InlineData(2, 16, 1)]
    public void Threads_are_limited_by_processors_and_memory(int processors, long memory, int threads) =>
        Assert.Equal(threads, ProcessSizes.GetThreads(processors, memory * MiB));

    private static BrokerConfig Load(long memory, params KeyValuePair<string, string>[] settings) =>
        ConfigLoader.Load(new ConfigInputs { MemoryBytes = memory * MiB, Flags = settings });
}
