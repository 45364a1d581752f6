using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

public sealed class ShellScriptTests
{
    /// <summary>The scripts that are exempt from shellcheck.</summary>
    private static readonly string[] Unchecked = ["test"];

    [PeerFact(Need.ShellCheck)]
    public void Shell_scripts_pass_shellcheck()
    {
        var scripts = Sources.All.Where(file => Regex.IsMatch(file.Text, @"\A#!.*\b(ba)?sh\n")).Select(file => file.Path).Except(Unchecked);
        using var check =
            Programs.Start(new ProcessStartInfo("shellcheck", scripts) { RedirectStandardOutput = true, WorkingDirectory = Checkout.Root });
        var findings = check.StandardOutput.ReadToEnd();
        check.WaitForExit();
        Assert.True(check.ExitCode == 0, findings);
    }
}
