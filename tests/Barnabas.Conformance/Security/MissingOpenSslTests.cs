using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Without OpenSSL, .NET aborts the process at the first use of cryptography, and that cannot be caught.</summary>
public sealed class MissingOpenSslTests
{
    /// <summary>Runs a command in a private mount namespace in which the OpenSSL libraries are empty files.</summary>
    private const string Script =
        "for f in $(ldconfig -p | sed -n 's/.*=> \\(.*lib\\(ssl\\|crypto\\)[.]so.*\\)/\\1/p'); "
        + "do mount --bind /dev/null \"$f\" || exit 99; done; exec \"$0\" \"$@\"";

    [BrokerFact(Need.Root, Need.Linux)]
    public void Without_OpenSSL_a_TLS_listener_fails_with_one_line_and_plaintext_works()
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder.At("node.pem"), new TestCertificateAuthority().IssueKeystore());
        var port = Ports.Take();
        using (
            var failed = Start(
                folder,
                "--config",
                $"listeners=SSL://127.0.0.1:{port}",
                "--config",
                "security.inter.broker.protocol=SSL",
                "--config",
                $"ssl.keystore.location={folder.At("node.pem")}"
            )
        )
        {
            Assert.Equal(1, failed.WaitForExit());
            Assert.Contains("TLS needs OpenSSL 3, which is not installed; install it", failed.Errors);
            Assert.Single(failed.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }

        using var broker = Start(folder, "--listen", $"127.0.0.1:{port}");
        Polling.Until(() => IsListening(port) || broker.HasExited);
        Assert.True(IsListening(port), broker.Output + broker.Errors);
    }

    /// <summary>Covers every place where a command first hashes, signs or encrypts.</summary>
    [BrokerFact(Need.Root, Need.Linux)]
    public void Without_OpenSSL_commands_that_need_it_fail_with_advice_and_the_broker_survives()
    {
        using var folder = new TempFolder();
        var (scram, password) = (
            SaslSettings.Write(folder, "scram", SaslSettings.Client("SCRAM-SHA-512")),
            SaslSettings.Write(folder, "password", "s3cret")
        );
        var port = Ports.Take();
        using var broker = Start(folder, "--listen", $"127.0.0.1:{port}");
        Polling.Until(() => IsListening(port) || broker.HasExited);
        string[] brokerOption = ["--brokers", $"127.0.0.1:{port}"];
        AssertFails(["user", "add", "alice", "--password-file", password, .. brokerOption]);
        AssertFails(["topic", "list", "-X", "security.protocol=SSL", .. brokerOption]);
        AssertFails(["topic", "list", "--command-config", scram, .. brokerOption]);
        AssertFails("health", "--bootstrap", $"127.0.0.1:{port}", "--command-config", scram);
        AssertFails("cert", "node", "localhost", "--folder", folder.At("certificates"));
        AssertFails("start", "--data", folder.At("other"), "--listen", "127.0.0.1:0", "--user", "admin", "--password-file", password);
        AssertFails(
            "start",
            "--data",
            folder.At("other"),
            "--listen",
            "127.0.0.1:0",
            "--user",
            "admin",
            "--save",
            folder.At("admin.properties")
        );

        // Here the client has OpenSSL, but the broker does not.
        var response = Command.Run(Checkout.Program, ["user", "add", "alice", "--password-file", password, .. brokerOption]);
        Assert.Equal(1, response.ExitCode);
        Assert.Contains("the controller cannot store SCRAM credentials: it needs OpenSSL 3", response.Errors);
        Assert.True(IsListening(port));

        void AssertFails(params string[] arguments)
        {
            var result = Command.Run("unshare", ["-m", "sh", "-c", Script, Checkout.Program, .. arguments]);
            Assert.True(
                result.ExitCode == 1 && result.Errors.Contains("OpenSSL 3, which is not installed; install it", StringComparison.Ordinal),
                $"{string.Join(' ', arguments)} exited with {result.ExitCode}\n{result.Errors}"
            );
        }
    }

    private static ChildProcess Start(TempFolder folder, params string[] arguments) =>
        ChildProcess.Start("unshare", ["-m", "sh", "-c", Script, Checkout.Program, "start", "--data", folder.At("data"), .. arguments]);

    private static bool IsListening(int port)
    {
        try
        {
            RawConnection.ApiVersions(port, timeoutMs: 2000);
            return true;
        }
        catch (Exception error) when (error is System.Net.Sockets.SocketException or EndOfStreamException)
        {
            return false;
        }
    }
}
