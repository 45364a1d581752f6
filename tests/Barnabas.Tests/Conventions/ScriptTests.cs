using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

public sealed class ScriptTests
{
    /// <summary>The scripts that predate the checks.</summary>
    private static readonly string[] Unchecked =
    [
        "bench/instructions",
        "tools/convert-schemas",
        "tests/Barnabas.Client.Tests/Partitioners/key_judge.py",
        .. "confluent confluent_txn kafka_python logins member read_committed txn_decide txn_history txn_offsets watch_offsets wire_answers"
            .Split(' ')
            .Select(name => $"tests/Barnabas.Conformance/clients/python/{name}.py"),
    ];

    [PeerFact(Need.ShellCheck)]
    public void Shell_scripts_pass_shellcheck() => Run("shellcheck", Find(@"(ba)?sh", ".sh"));

    [PeerFact(Need.Actionlint)]
    public void Workflows_pass_actionlint() => Run("actionlint", Directory.GetFiles(Checkout.At(".github/workflows")));

    [PeerFact(Need.PythonCheckers)]
    [Trait("Category", "Slow")]
    public void Python_scripts_pass_flake8_and_mypy()
    {
        var scripts = Find("python3", ".py");
        Run("flake8", ["--max-line-length=140", .. scripts]);

        // mypy rejects an empty list of files.
        if (Array.FindAll(scripts, path => !path.StartsWith("tests/", StringComparison.Ordinal)) is { Length: > 0 } typed)
        {
            Run("mypy", ["--strict", "--scripts-are-modules", "--cache-dir=/dev/null", .. typed]);
        }
    }

    private static string[] Find(string interpreter, string extension) =>
        [
            .. Sources
                .All.Where(file =>
                    file.Path.EndsWith(extension, StringComparison.Ordinal) || Regex.IsMatch(file.Text, $@"\A#!.*\b{interpreter}\n")
                )
                .Select(file => file.Path)
                .Except(Unchecked),
        ];

    private static void Run(string program, string[] arguments)
    {
        using var check = Programs.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, WorkingDirectory = Checkout.Root }
        );
        var findings = check.StandardOutput.ReadToEnd();
        check.WaitForExit();
        Assert.True(check.ExitCode == 0, findings);
    }
}
