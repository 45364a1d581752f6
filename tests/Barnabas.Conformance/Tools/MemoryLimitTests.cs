using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

public sealed class MemoryLimitTests
{
    // At 500,000 kB, the arenas that the runtime's own threads reserve during startup occasionally exhaust the limit.
    [BrokerTheory(Need.Linux, Need.NativeProgram), InlineData(600_000), InlineData(1_000_000)]
    public void Produce_works_and_rejects_an_endless_line_in_a_limited_address_space(int kilobytes)
    {
        using var broker = BrokerProcess.Start();
        CommandResult Produce(string file) =>
            Command.Run(
                "sh",
                ["-c", $"ulimit -v {kilobytes}; exec \"$0\" produce t {file} --brokers {broker.Bootstrap}", Checkout.Program],
                "a\n"u8.ToArray()
            );

        Produce("").Succeeded();
        var rejected = Produce("/dev/zero");
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains("/dev/zero, line 1: the line is longer than", rejected.Errors);
    }
}
