using System.Net;
using Barnabas.Broker.LocalCluster;

namespace Barnabas.Tests.Broker.LocalCluster;

public sealed class FreePortsTests
{
    [Fact]
    public void Ranges_of_different_sizes_do_not_overlap_before_they_are_used()
    {
        int[] counts = [6, 2, 6, 2];
        var ports = counts.SelectMany(count => Enumerable.Range(FreePorts.Find(IPAddress.Loopback, count), count)).ToList();
        Assert.Equal(counts.Sum(), ports.Distinct().Count());
    }
}
