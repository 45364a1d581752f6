using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Start;

namespace Barnabas.App.Commands.Migration;

/// <summary><c>barnabas migrate check</c>: lists what prevents Barnabas from replacing the nodes of a Kafka cluster. Stateless.</summary>
internal static class MigrateCommand
{
    public const string Name = "migrate";

    /// <summary>The exit code if no blocker was found, but a check could not run.</summary>
    public const int Incomplete = 2;

    public static Command CreateCommand()
    {
        var files = new Argument<string[]>("server.properties")
        {
            Description = "The configuration files of the Kafka nodes",
            Arity = ArgumentArity.OneOrMore,
        };
        var allowPublic = new Option<bool>("--insecure-allow-public") { Description = "Assume that the nodes will start with this flag" };
        var format = new Option<string?>("--output", "-o")
        {
            Description = "The output format: json (one array) or jsonl (one line per finding). Default: text",
            HelpName = "FORMAT",
        }.OneOf("json", "jsonl");
        var check = new Command(
            "check",
            "List what blocks a migration from a running Kafka cluster, and change nothing. Exits with 1 if there are blockers, "
                + "and with 2 if a check could not run"
        )
        {
            files,
            allowPublic,
            format,
        };
        ConnectionOptions.Shared.AddTo(check);
        check.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                // The variable that selects the cluster for commands is not a part of a node's environment.
                var environment = StartCommand.ReadEnvironment().FindAll(variable => variable.Key != ClientSettings.Variable);
                NodeCheck[] nodes =
                [
                    .. parsed
                        .GetRequiredValue(files)
                        .DistinctBy(file => file.Length > 0 ? Path.GetFullPath(file) : file)
                        .Select(file => NodeCheck.Run(new StartArguments(file, AllowPublic: parsed.GetValue(allowPublic)), environment)),
                ];
                var cluster = await ClusterCheck
                    .RunAsync(() => AdminCommand.CreateAdminAsync(parsed, cancellationToken), nodes, cancellationToken)
                    .ConfigureAwait(false);
                MigrationFinding[] findings =
                [
                    .. nodes.SelectMany(node => node.Findings).Concat(cluster).Distinct().OrderBy(finding => finding.Severity),
                ];
                Print(findings, parsed.GetValue(format), parsed.InvocationConfiguration.Output);
                return findings.FirstOrDefault()?.Severity switch
                {
                    Severity.Blocker => 1,
                    Severity.Unchecked => Incomplete,
                    _ => 0,
                };
            }
        );
        return new Command(Name, "Prepare a migration from Apache Kafka") { check };
    }

    private static void Print(MigrationFinding[] findings, string? format, TextWriter output)
    {
        if (format is not null)
        {
            var table = new Table("severity", "node", "finding");
            Array.ForEach(findings, finding => table.Add(GetName(finding.Severity), finding.Node, finding.Message));
            table.Print(format, output);
            return;
        }

        foreach (var (severity, node, message) in findings)
        {
            output.WriteLine(Terminal.Escape($"{GetName(severity)}: {(node is null ? "" : $"node {node}: ")}{message}"));
        }

        var blockers = findings.Count(finding => finding.Severity == Severity.Blocker);
        output.WriteLine(
            $"{(blockers == 0 ? "no" : blockers)} blocker{(blockers == 1 ? "" : "s")} found"
                + (
                    Array.Exists(findings, finding => finding.Severity == Severity.Unchecked) ? ", but the check is incomplete"
                    : Array.Exists(findings, finding => finding.Severity == Severity.Skipped) ? "; some checks were skipped"
                    : ""
                )
        );
    }

    private static string GetName(Severity severity) => severity.ToString().ToLowerInvariant();
}
