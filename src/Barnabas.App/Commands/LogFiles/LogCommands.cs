using System.CommandLine;
using System.Text;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Broker.LogManagement;

namespace Barnabas.App.Commands.LogFiles;

/// <summary><c>barnabas log</c>: reads a broker's files without a running broker. Stateless.</summary>
internal static class LogCommands
{
    public static Command CreateCommand() =>
        new("log", "Inspect a broker's files offline, or replay its journal") { Dump(), Verify(), ReplayCommand.Create() };

    private static Argument<string[]> CreatePathsArgument() =>
        new("path") { Description = "A file, a partition directory or a data directory", Arity = ArgumentArity.OneOrMore };

    private static Command Dump()
    {
        var paths = CreatePathsArgument();
        var format = new Option<string?>("--output", "-o")
        {
            Description = "Print only the records, in the format that 'barnabas produce -i jsonl' reads",
            HelpName = "jsonl",
        };
        var command = new Command("dump", "Print the contents of segments, indexes, snapshots and checkpoints") { paths, format };
        command.SetCheckedAction(
            (parsed, cancellationToken) =>
            {
                if (parsed.GetValue(format) is { } named and not "jsonl")
                {
                    throw new ArgumentException($"-o {named}: expected jsonl");
                }

                using var dump = new FileDump(parsed.GetValue(format) is not null, cancellationToken);
                Array.ForEach(parsed.GetValue(paths)!, dump.Print);
                return Task.FromResult(dump.CorruptFileCount > 0 ? 1 : 0);
            }
        );
        return command;
    }

    private static Command Verify()
    {
        var paths = CreatePathsArgument();
        var format = AdminCommand.CreateFormatOption();
        format.Description = "The output format: table, json (one array) or jsonl (one line per finding). Default: sentences";
        var command = new Command("verify", "Check files for corruption, and show how a broker would handle it at startup. Changes nothing")
        {
            paths,
            format,
        };
        command.SetCheckedAction(
            (parsed, cancellationToken) =>
            {
                var table = parsed.GetValue(format) is null ? null : new Table("path", "damage", "start");
                var logs = 0;
                var findings = 0;
                using var progress = new ProgressLine();
                foreach (var path in parsed.GetValue(paths)!)
                {
                    var check = new DataCheck(path) { OnLogStarted = directory => progress.Show($"reading {directory}") };
                    foreach (var finding in check.Run(cancellationToken))
                    {
                        findings++;
                        progress.Clear();
                        table?.Add(finding.Path, finding.Description, finding.Start);
                        if (table is null)
                        {
                            var problem = finding.Description.Contains(finding.Path, StringComparison.Ordinal)
                                ? finding.Description
                                : $"{finding.Path}: {finding.Description}";
                            Console.Out.WriteLine(Terminal.Escape(Encoding.UTF8.GetBytes($"{problem}. The next start {finding.Start}.")));
                        }
                    }

                    logs += check.LogCount;
                    if (check.Limitation is { } limitation)
                    {
                        progress.Clear();
                        Console.Error.WriteLine($"{path} was not checked for missing replicas, because {limitation}");
                    }
                }

                progress.Clear();
                if (table is not null)
                {
                    AdminCommand.Print(table, parsed.GetValue(format));
                }

                Console.Error.WriteLine(
                    $"{logs} log{(logs == 1 ? "" : "s")} checked, "
                        + $"{(findings == 0 ? "no problems" : findings == 1 ? "1 problem" : $"{findings} problems")} found"
                );
                return Task.FromResult(findings > 0 ? 1 : 0);
            }
        );
        return command;
    }
}
