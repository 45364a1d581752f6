using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>
/// Kafka is killed with transactional offset commits, some still open. Barnabas must return the same offsets as Kafka, and later markers
/// must have the same effect, also after a restart.
/// </summary>
[Trait("Category", "Slow")]
public sealed class OffsetTests
{
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["transaction.partition.verification.enable"] = "false",
        ["offsets.topic.num.partitions"] = "1",
    };

    [BrokerFact(Need.Kafka)]
    public void Transactional_offsets_become_visible_on_commit()
    {
        using var writer = BrokerProcess.Start(BrokerKind.Kafka, Settings);
        var written = Run(writer, "write");
        writer.Kill();
        using var copy = new TempFolder();
        Command.Run("cp", ["-r", writer.DataFolder, copy.At("data")]).Succeeded();

        using var barnabas = BrokerProcess.Start(BrokerKind.Barnabas, Settings, copy.At("data"), writer.ControllerPort);
        var read = Run(barnabas, "read");
        barnabas.Kill();
        barnabas.Start();
        var again = Run(barnabas, "read");
        barnabas.Terminate();

        writer.Start();
        Assert.Equal(Run(writer, "read"), read);
        Assert.Equal(written.Replace("written", "begun"), read.Split('\n')[0] + '\n');
        Assert.Equal(read.Split('\n')[^2].Replace("all ended", "begun"), again.Split('\n')[0]);
    }

    private static string Run(BrokerProcess broker, string phase)
    {
        var script = Checkout.At("tests/Barnabas.Conformance/clients/python/txn_offsets.py");
        string[] arguments = [script, WireLab.Folder, broker.Bootstrap, phase];
        return Command.Run("/usr/bin/python3", arguments).Succeeded().Text;
    }
}
