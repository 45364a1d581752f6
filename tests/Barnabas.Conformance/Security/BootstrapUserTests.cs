using System.Net.Sockets;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Tests <c>barnabas start --user</c>, which requires a password from the cluster's first moment.</summary>
[Trait("Category", "Slow")]
public sealed class BootstrapUserTests : IDisposable
{
    private readonly TempFolder folder = new();

    [ProgramFact]
    public void New_cluster_accepts_only_its_first_user()
    {
        var port = Ports.Take();
        var password = SaslSettings.Write(folder, "password", "s3cret");
        string[] start = ["start", "--listen", $"127.0.0.1:{port}", "--data", folder.At("data"), "--user", "admin"];
        using (var first = Start(port, [.. start, "--password-file", password]))
        {
            Assert.Equal(0, List(port, SaslSettings.Client("SCRAM-SHA-512", "admin", "s3cret")).ExitCode);
            Assert.Equal(0, List(port, SaslSettings.Client("SCRAM-SHA-256", "admin", "s3cret")).ExitCode);
            Assert.Contains("invalid credentials", List(port, SaslSettings.Client("SCRAM-SHA-512", "admin", "other")).Errors);
            Assert.NotEqual(0, List(port, "default.api.timeout.ms=3000").ExitCode);

            // The controller listener stays closed, because it would accept every local user.
            Assert.Throws<SocketException>(() => RawConnection.ApiVersions(port + 1));
            Assert.DoesNotContain("s3cret", first.Output + first.Errors);
            Assert.DoesNotContain("no client can authenticate", first.Output);
            first.Signal(ChildProcess.SigTerm);
            Assert.Equal(0, first.WaitForExit());
        }

        using var restarted = Start(port, start);
        Assert.Equal(0, List(port, SaslSettings.Client("SCRAM-SHA-512", "admin", "s3cret")).ExitCode);
        CheckAcls(port);
    }

    [ProgramFact]
    public void Cluster_without_users_warns_that_no_client_can_authenticate()
    {
        var port = Ports.Take();
        string[] start = ["start", "--listen", $"127.0.0.1:{port}", "--data", folder.At("data")];
        using (var open = Start(port, start))
        {
            Assert.DoesNotContain("no client can authenticate", open.Output);
            open.Signal(ChildProcess.SigTerm);
            Assert.Equal(0, open.WaitForExit());
        }

        using var locked = Start(port, [.. start, "--user", "admin", "--save", folder.At("admin.properties")]);
        Assert.Contains(
            "no client can authenticate on listener SASL_PLAINTEXT: it accepts only SCRAM, and the cluster has no users",
            locked.Output
        );
    }

    /// <summary>Secrets must not appear in error messages; see CVE-2023-24619 for a tool that leaked them.</summary>
    [ProgramTheory]
    [InlineData("needs a password", "start", "--user", "admin")]
    [InlineData("does not use SASL", "start", "--user", "admin", "--config", "listeners=PLAINTEXT://127.0.0.1:0")]
    [InlineData("other users of this host can read a command line", "start", "--config", "sasl.jaas.config=s3cret")]
    [InlineData("other users of this host can read a command line", "topic", "list", "-X", "sasl.password=s3cret")]
    public void Insecure_invocation_is_rejected_without_printing_the_secret(string reason, params string[] arguments)
    {
        var result = Command.Run(Checkout.Program, arguments[0] == "start" ? [.. arguments, "--data", folder.At("none")] : arguments);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Errors);
        Assert.DoesNotContain("s3cret", result.Errors);
        Assert.False(Directory.Exists(folder.At("none")));
    }

    public void Dispose() => folder.Dispose();

    private static ChildProcess Start(int port, string[] arguments)
    {
        var child = ChildProcess.Start(Checkout.Program, arguments);
        Polling.Until(() => child.HasExited || IsListening(port));
        Assert.False(child.HasExited, child.Errors);
        return child;
    }

    private static bool IsListening(int port)
    {
        try
        {
            return RawConnection.ApiVersions(port).Count > 0;
        }
        catch (Exception exception) when (exception is SocketException or EndOfStreamException)
        {
            return false;
        }
    }

    /// <summary>The first user adds and removes ACLs, and <c>acl explain</c> names the deciding ACL.</summary>
    private void CheckAcls(int port)
    {
        var admin = SaslSettings.Write(folder, "admin", SaslSettings.Client("SCRAM-SHA-512", "admin", "s3cret"));
        RunAcl("add alice write topic:sales-*");
        RunAcl("add alice all topic:sales-eu --deny --host 10.0.0.7");
        var listed = RunAcl("list");
        Assert.Matches(@"User:alice\s+allow\s+Write\s+topic:sales-\*\s+\*", listed);
        Assert.Matches(@"User:alice\s+deny\s+All\s+topic:sales-eu\s+10\.0\.0\.7", listed);
        Assert.Equal("allowed: User:admin is listed in super.users\n", RunAcl("explain admin alter cluster"));
        Assert.Equal(
            "allowed: matched ACL: allow User:alice Write on Topic sales-* from *\n",
            RunAcl("explain alice describe topic:sales-eu")
        );
        RunAcl("remove alice write topic:sales-*");
        Assert.Equal("denied: the resource has no ACLs\n", RunAcl("explain alice write topic:sales-us"));
        Assert.StartsWith("denied: matched ACL: deny User:alice All", RunAcl("explain alice write topic:sales-eu --host 10.0.0.7"));
        Assert.Contains("there is no such ACL", Acl("remove alice write topic:sales-*").Errors);

        string RunAcl(string words) => Acl(words).Succeeded().Text;

        CommandResult Acl(string words) =>
            Command.Run(Checkout.Program, ["acl", .. words.Split(' '), "--brokers", $"127.0.0.1:{port}", "--command-config", admin]);
    }

    private CommandResult List(int port, params string[] settings) =>
        Command.Run(
            Checkout.Program,
            ["topic", "list", "--brokers", $"127.0.0.1:{port}", "--command-config", SaslSettings.Write(folder, "client", settings)]
        );
}
