using Barnabas.Conformance.Packages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Kubernetes;

/// <summary>A run of <c>tests/kubernetes/cluster</c>, with the chart and the manual's values in its directory. Owned by one test.</summary>
internal sealed class KubernetesCluster : IDisposable
{
    /// <summary>The address at which pods reach the programs of <see cref="Start"/>.</summary>
    public const string Gateway = "198.18.0.1";

    // The substitute for the kubelet has scripts instead of the API that kubectl exec needs.
    private static readonly string Prelude =
        """
            set -euo pipefail
            kubectl() { if [[ $1 == exec ]]; then "exec/$2" "${@:4}"; else command kubectl "$@"; fi; }

            """ + Snippets.With("docs/operate/kubernetes.md", "admin()");

    private readonly TempFolder _folder = new();
    private readonly ChildProcess _process;

    public KubernetesCluster()
    {
        Chart.Package(At(""));
        AddValues(Snippets.With("docs/deploy/kubernetes.md", "users: [shop]"));
        AddValues("startDelaySeconds: 0");
        _process = ChildProcess.Start(Checkout.At("tests/kubernetes/cluster"), [At(""), Image.Root]);
        Polling.Until(() => _process.HasExited || _process.Output.Contains("ready", StringComparison.Ordinal));
    }

    public string At(string path) => _folder.At(path);

    public void AddValues(string yaml) => File.AppendAllText(At("values.yaml"), yaml + "\n");

    /// <summary>Follows the manual up to the file <c>shop.properties</c>.</summary>
    public void Install()
    {
        var commands = Snippets.Commands(Snippets.With("docs/deploy/kubernetes.md", "helm install"));
        Run(commands[0]);

        // Mirrors start after the installation, because its last Job creates their users.
        Await(commands[1]);
        Run(Snippets.With("docs/deploy/kubernetes.md", ">shop.properties"));
    }

    /// <summary>Upgrades with the values file and with values in the syntax of <c>--set</c>, and waits for the pods.</summary>
    public void Upgrade(string values = "") => Run(GetUpgradeCommand(values));

    /// <summary>Expects a hook to reject an upgrade, and returns the log of its Job.</summary>
    public string RejectUpgrade(string values, string job)
    {
        Run($"rm -f logs/{job}-*");
        var result = TryRun(GetUpgradeCommand(values));
        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(job, result.Errors);
        return Run($"cat logs/{job}-*");
    }

    /// <summary>Runs a script that must succeed, and returns its output.</summary>
    public string Run(string script)
    {
        var result = TryRun(script);
        if (result.ExitCode != 0)
        {
            Assert.Fail($"{script}\n{result.Text}\n{result.Errors}\n{TryRun("kubectl get pods; tail -n 15 logs/*").Text}");
        }

        return result.Text.Trim();
    }

    public CommandResult TryRun(string script)
    {
        Assert.False(_process.HasExited, _process.Errors);
        return Command.Run(At("enter"), ["bash", "-c", Prelude + script], limit: 2 * Polling.Limit);
    }

    /// <summary>Repeats a script until it succeeds.</summary>
    public void Await(string script) => Run($"until {script}; do ((SECONDS < {Polling.Limit.TotalSeconds})); sleep 1; done");

    public ChildProcess Start(params string[] command) => ChildProcess.Start(At("enter"), command);

    /// <summary>Returns a field of an object.</summary>
    public string Get(string resource, string path) => Run($"kubectl get {resource} -o jsonpath='{{{path}}}'");

    /// <summary>Returns the IDs of the quorum's voters.</summary>
    public string GetVoters() => Run("admin cluster quorum | awk '/leader|voter/ && $1 ~ /^[0-9]+$/ { print $1 }' | sort | xargs");

    public void AssertNoContainerFailed() => Run("cat restarts; [[ ! -s restarts ]]");

    public void Dispose()
    {
        _process.Dispose();
        _folder.Dispose();
    }

    private static string GetUpgradeCommand(string values) =>
        $"{Snippets.With("docs/operate/kubernetes.md", "helm upgrade").Trim()} --set '{values}'";
}
