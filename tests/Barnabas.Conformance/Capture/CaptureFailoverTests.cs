using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Capture;

/// <summary>Moves a capture to a standby cluster that mirrors its topics.</summary>
[Trait("Category", "Slow")]
public sealed class CaptureFailoverTests
{
    [ProgramFact]
    public async Task Position_that_was_mirrored_without_its_records_causes_a_snapshot()
    {
        using var database = new TestDatabase(TestDatabase.PostgreSql);
        using var primary = BrokerProcess.Start();
        using var standby = BrokerProcess.Start();
        using var before = new TestCapture(primary, database.Settings);
        using var after = new TestCapture(standby, database.Settings);
        void RunMirror(params string[] arguments) =>
            Command.Run(Checkout.Program, ["mirror", .. arguments, "--brokers", standby.Bootstrap]).Succeeded();
        static bool HasPublished(JsonNode status, long records) =>
            (long)status["sequence"]! >= records && (string)status["state"]! == "streaming";
        database.Query("CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, version INT); INSERT INTO shop.orders VALUES (1, 0)");
        var instance = before.Start();
        before.WaitForStatus(status => HasPublished(status, 1));

        // The data topic stops following the primary before the state topic does.
        RunMirror("create", "data", "--from", primary.Bootstrap, "--topics", "shop.shop.orders");
        RunMirror("create", "state", "--from", primary.Bootstrap, "--topics", "_capture.shop");
        RunMirror("promote", "data", "--force", "--execute");
        database.Query("INSERT INTO shop.orders VALUES (2, 0), (3, 0)");
        before.WaitForStatus(status => HasPublished(status, 3));
        instance.Stop();
        var position = (string)before.WaitForStatus(status => (string)status["state"]! == "stopped")["position"]!;
        after.WaitForStatus(status => (string?)status["position"] == position);
        RunMirror("promote", "state", "--force", "--execute");

        database.Query("INSERT INTO shop.orders VALUES (4, 0)");
        instance = after.Start();
        after.WaitForStatus(status => HasPublished(status, 4));
        instance.Stop();
        var replay = await TopicReplay.ReadAsync(standby.Bootstrap, long.MaxValue);
        Assert.Equal(["1", "2", "3", "4"], replay.GetRows("orders", ["id"]).Order());
    }
}
