using Barnabas.Shared;

namespace Barnabas.Tests.TestRunner;

public sealed class OutputTests
{
    [PeerFact(Need.Linux)]
    public void Standard_output_of_a_test_cannot_mix_with_the_messages_to_the_runner() =>
        Assert.Equal(new FileInfo("/proc/self/fd/2").LinkTarget, new FileInfo("/proc/self/fd/1").LinkTarget);
}
