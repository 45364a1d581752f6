using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Raft;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Checks how long a job on the metadata files waits for disk space.</summary>
public sealed class MetadataExecutorTests
{
    [Theory, InlineData(true), InlineData(false)]
    public void Only_the_only_voter_waits_without_a_limit(bool isOnlyVoter)
    {
        var (host, failures) = (new PumpHost(), new List<Exception>());
        var executor = new MetadataExecutor(
            new Loop("metadata", host, host),
            new Loop("jobs", host, host),
            _ => { },
            failures.Add,
            () => isOnlyVoter
        );
        executor.SetWaitForFreeSpace(true);
        executor.PostJob(() => throw new DiskFullException("no space", 28));
        host.Pump();
        host.Advance(MetadataWriteRetry.MaxWaitMs - 1_000);
        Assert.Empty(failures);
        host.Advance(1_000);
        Assert.Equal(isOnlyVoter ? 0 : 1, failures.Count);
    }
}
