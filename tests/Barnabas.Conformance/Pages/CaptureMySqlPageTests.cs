using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Prepares a new server as the page about MySQL and MariaDB does, and runs the overview's first capture on it.</summary>
[Trait("Category", "Slow")]
public sealed class CaptureMySqlPageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void First_capture_of_MariaDb_has_the_snapshot_and_the_update() => FollowPage(MySqlFlavor.MariaDb);

    [ProgramFact]
    public void First_capture_of_MySql_has_the_snapshot_and_the_update() => FollowPage(MySqlFlavor.MySql);

    private void FollowPage(MySqlFlavor flavor)
    {
        var isMySql = flavor == MySqlFlavor.MySql;
        var options =
            Snippets.With("docs/capture/mysql.md", "log_bin=") + (isMySql ? Snippets.With("docs/capture/mysql.md", "gtid_mode=") : "");
        using var server = new MySqlServer(flavor, [.. Snippets.Commands(options).Select(option => $"--{option}")]);
        server.Query(
            Snippets.With("docs/capture/mysql.md", "CREATE USER")
                + (isMySql ? Snippets.With("docs/capture/mysql.md", "FLUSH_TABLES") : "")
                + "CREATE DATABASE shop;"
                + Snippets.With("docs/capture/overview.md", "CREATE TABLE")
        );
        _runner.Start("barnabas start --listen 9092");
        var settings = Snippets.With("docs/capture/overview.md", "name=shop").Replace(":3306", $":{server.Port}");
        File.Copy(server.CaFile, _runner.At("ca.pem"));
        _runner.Write(
            "shop.properties",
            isMySql ? settings.Replace("mariadb://", "mysql://") : settings,
            Snippets.With("docs/capture/mysql.md", "source.tls=")
        );

        _runner.Variables["DB_PASSWORD"] = "change-me";
        var check = _runner.TryRun("barnabas capture check shop.properties 2>&1").Succeeded().Text;
        Assert.Contains("shop.orders -> shop.shop.orders", check);
        Assert.DoesNotContain("warning", check);
        var capture = _runner.Launch(Snippets.With("docs/capture/overview.md", "capture run").Trim());
        Polling.Until(() => capture.HasExited || (capture.Output + capture.Errors).Contains("snapshot of shop.orders is complete"));
        Assert.False(capture.HasExited, capture.Errors);

        server.Query(Snippets.With("docs/capture/overview.md", "UPDATE shop"));
        var records = _runner.Run("barnabas consume shop.shop.orders --from start -n 2").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(
            ["""r  {"id":42,"status":"new"}""", """u {"id":42,"status":"new"} {"id":42,"status":"paid"}"""],
            records
                .Select(text => JsonElement.Parse(text))
                .Select(record => $"{record.GetProperty("op")} {record.GetProperty("before")} {record.GetProperty("after")}")
        );
        PageRunner.Stop(capture);
    }
}
