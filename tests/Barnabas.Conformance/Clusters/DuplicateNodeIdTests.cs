using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Tests a node that has the same id as the quorum leader. It cannot follow itself, so it never reaches registration.</summary>
public sealed class DuplicateNodeIdTests
{
    [Trait("Category", "Slow")]
    [BrokerFact]
    public void Broker_with_the_controller_id_reports_a_possible_duplicate_id()
    {
        using var first = BrokerProcess.Start(BrokerKind.Barnabas);
        using var folder = new TempFolder();
        File.WriteAllLines(
            folder.At("twin.properties"),
            [
                "node.id=1",
                "process.roles=broker",
                "listeners=PLAINTEXT://127.0.0.1:0",
                "controller.listener.names=CONTROLLER",
                $"controller.quorum.bootstrap.servers={first.BootstrapController}",
                $"log.dirs={folder.At("data")}",
            ]
        );
        using var duplicate = ChildProcess.Start(Checkout.Program, ["start", folder.At("twin.properties")], folder.Path);
        Polling.Until(() =>
            duplicate.HasExited
            || (duplicate.Output + duplicate.Errors).Contains("waiting for an active controller", StringComparison.Ordinal)
        );
        Assert.Contains("check that no two nodes have the same node.id", duplicate.Output + duplicate.Errors);
        Assert.Equal(0, first.Terminate());
    }
}
