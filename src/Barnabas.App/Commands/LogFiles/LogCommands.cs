using System.CommandLine;
using System.Text;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Broker.LogManagement;

namespace Barnabas.App.Commands.LogFiles;

/// <summary><c>barnabas log</c>: reads the files of a broker, without one. Stateless.</summary>
internal static class LogCommands
{
    /// <summary>The command, with those below it.</summary>
    public static Command New() => new("log", "Reads the files of a broker, without one") { Dump(), Verify() };

    private static Argument<string[]> Paths() => new("path")
    {
        Description = "A file, the folder of a partition, or a data directory", Arity = ArgumentArity.OneOrMore,
    };

    private static Command Dump()
    {
        var paths = Paths();
        var format = new Option<string?>("--output", "-o")
        {
            Description = "jsonl for the records alone, a line for each, as 'barnabas produce -i jsonl' takes them", HelpName = "jsonl",
        };
        var command = new Command("dump", "Prints what is in logs, indexes, snapshots and checkpoints") { paths, format };
        command.Does((parsed, cancel) =>
        {
            if (parsed.GetValue(format) is { } named and not "jsonl")
            {
                throw new ArgumentException($"-o {named}: there is jsonl");
            }

            using var dump = new FileDump(parsed.GetValue(format) is not null, cancel);
            Array.ForEach(parsed.GetValue(paths)!, dump.Print);
            return Task.FromResult(dump.Damaged > 0 ? 1 : 0);
        });
        return command;
    }

    private static Command Verify()
    {
        var paths = Paths();
        var format = AdminCommand.Format();
        format.Description = $"Sentences by default, or {Table.Formats}";
        var command = new Command("verify", "Says what is damaged, and what a start would do about it; changes nothing") { paths, format };
        command.Does((parsed, cancel) =>
        {
            var (table, logs, findings) = (parsed.GetValue(format) is null ? null : new Table("path", "damage", "start"), 0, 0);
            using var progress = new ProgressLine();
            foreach (var path in parsed.GetValue(paths)!)
            {
                var check = new DataCheck(path) { Begins = folder => progress.Show($"reading {folder}") };
                foreach (var finding in check.Run(cancel))
                {
                    findings++;
                    progress.Clear();
                    table?.Add(finding.Path, finding.Damage, finding.Start);
                    if (table is null)
                    {
                        var damage = finding.Damage.Contains(finding.Path, StringComparison.Ordinal) ? finding.Damage : $"{finding.Path}: {finding.Damage}";
                        Console.Out.WriteLine(Terminal.Escape(Encoding.UTF8.GetBytes($"{damage}. A start {finding.Start}.")));
                    }
                }

                logs += check.Logs;
            }

            progress.Clear();
            if (table is not null)
            {
                AdminCommand.Print(table, parsed.GetValue(format));
            }

            Console.Error.WriteLine($"{logs} log{(logs == 1 ? "" : "s")} read, {(findings == 0 ? "nothing is" : findings == 1 ? "1 thing is" : $"{findings} things are")} damaged");
            return Task.FromResult(findings > 0 ? 1 : 0);
        });
        return command;
    }
}
