using System.Net;
using System.Net.Sockets;
using Barnabas.Shared;

namespace Barnabas.Conformance.Web;

/// <summary>Tests <c>docs/build</c>. Tests cannot download docfx, so <c>tests/prepare-packages</c> does.</summary>
[Trait("Category", "Slow")]
public sealed class SiteTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(20);

    /// <summary>The script includes the API reference only at the long level.</summary>
    [PeerFact(Need.Linux, Need.Browser)]
    public void Navigation_search_and_diagrams_work_in_Chromium()
    {
        var result = BrowserScript.Run("site.test.js", Limit);
        Assert.True(result.ExitCode == 0, result.Text + result.Errors);
    }

    [PeerFact(Need.Linux)]
    public void Busy_port_is_reported_before_the_build()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        var result = Command.Run(Checkout.At("docs/build"), ["--serve", "--port", $"{port}"]);
        Assert.Equal((1, $"docs/build: port {port} is in use; choose another one with --port\n"), (result.ExitCode, result.Errors));
    }

    [PeerFact(Need.LongRun, Need.Linux)]
    public void Broken_link_broken_anchor_and_unlisted_page_fail_the_build()
    {
        using var clone = new TempFolder();
        string[] files = ["docs/build", "tools/site", "Directory.Build.props", "src/Barnabas.WebConsole/Assets/logo.svg"];
        Command.Run("env", ["-C", Checkout.Root, "cp", "-r", "--parents", .. files, clone.Path]).Succeeded();
        File.WriteAllText(clone.At("CHANGELOG.md"), "# Changelog\n\n## Upgrading\n");
        File.WriteAllText(clone.At("docs/README.md"), "# Manual\n\n## Start\n\n- [Install](install.md)\n");

        Build("[Notes](../CHANGELOG.md#upgrading) and `[code](absent.md)`").Succeeded();
        Assert.Contains("repository/CHANGELOG.html#upgrading", File.ReadAllText(clone.At("artifacts/site/install.html")));
        AssertFails("[Notes](absent.md)", "docs/install.md:3: the repository has no file 'absent.md'");
        AssertFails("[Notes](../CHANGELOG.md#downgrading)", "downgrading");
        File.WriteAllText(clone.At("docs/unlisted.md"), "# Unlisted\n");
        AssertFails("[Other](unlisted.md)", "docs/unlisted.md: add this page to docs/README.md");

        CommandResult Build(string text)
        {
            File.WriteAllText(clone.At("docs/install.md"), $"# Install\n\n{text}\n");
            return Command.Run(clone.At("docs/build"), ["--no-api"], limit: Limit);
        }

        void AssertFails(string text, string message)
        {
            var result = Build(text);
            Assert.Equal(1, result.ExitCode);
            Assert.Contains(message, result.Errors);
            Assert.False(Directory.Exists(clone.At("artifacts/site")));
        }
    }
}
