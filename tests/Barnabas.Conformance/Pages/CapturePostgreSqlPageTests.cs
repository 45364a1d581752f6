using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the page about PostgreSQL on a new server, as the users that the page creates.</summary>
[Trait("Category", "Slow")]
public sealed class CapturePostgreSqlPageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void First_capture_has_the_snapshot_and_the_update_with_either_publication()
    {
        using var server = new PostgreSqlServer();
        Array.ForEach(Snippets.Commands(Snippets.With("docs/capture/postgresql.md", "SET wal_level")), sql => server.Query(sql));
        server.Restart();
        server.CreateDatabase("shop");
        server.Query(
            Snippets.With("docs/capture/postgresql.md", "CREATE TABLE") + Snippets.With("docs/capture/postgresql.md", "ROLE capture"),
            "shop"
        );
        _runner.Start("barnabas start --listen 9092");
        var settings = Snippets.With("docs/capture/postgresql.md", "name=shop");

        Assert.Equal(["""r  {"id":42,"status":"new"}""", """u  {"id":42,"status":"paid"}"""], Capture(server, settings, records: 2));
        Assert.Empty(server.Query("SELECT pubname FROM pg_publication", "shop"));

        server.Query(
            Snippets.With("docs/capture/postgresql.md", "ROLE reader") + Snippets.With("docs/capture/postgresql.md", "IDENTITY FULL"),
            "shop"
        );
        settings =
            string.Join('\n', settings.Split('\n').Where(line => !line.StartsWith("source=", StringComparison.Ordinal)))
            + Snippets.With("docs/capture/postgresql.md", "source.publication=");

        Assert.Equal(
            ["""r  {"id":42,"status":"paid"}""", """u {"id":42,"status":"paid"} {"id":42,"status":"paid"}"""],
            Capture(server, settings, records: 4)[2..]
        );
        Assert.Equal(["shop_changes"], server.Query("SELECT pubname FROM pg_publication", "shop"));
    }

    /// <summary>Checks, runs and deletes a capture, and returns the operation and rows of each record.</summary>
    private string[] Capture(PostgreSqlServer server, string settings, int records)
    {
        _runner.Write("shop.properties", settings.Replace(":5432", $":{server.Port}"));
        _runner.Variables["DB_PASSWORD"] = "change-me";
        Assert.Contains("public.orders -> shop.public.orders", _runner.Run("barnabas capture check shop.properties"));
        var capture = _runner.Launch(Snippets.With("docs/capture/overview.md", "capture run").Trim());
        Polling.Until(() => capture.HasExited || (capture.Output + capture.Errors).Contains("snapshot of public.orders is complete"));
        Assert.False(capture.HasExited, capture.Errors);

        server.Query(Snippets.With("docs/capture/overview.md", "UPDATE").Replace("shop.orders", "public.orders"), "shop");
        var lines = _runner
            .Run($"barnabas consume shop.public.orders --from-beginning -n {records}")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        PageRunner.Stop(capture);
        Polling.Until(() => server.Query("SELECT slot_name, active FROM pg_replication_slots") is ["barnabas_shop|f"]);
        _runner.Run("barnabas capture delete shop.properties --execute");
        Assert.Empty(server.Query("SELECT slot_name FROM pg_replication_slots"));
        return
        [
            .. lines
                .Select(text => JsonElement.Parse(text))
                .Select(record => $"{record.GetProperty("op")} {record.GetProperty("before")} {record.GetProperty("after")}"),
        ];
    }
}
