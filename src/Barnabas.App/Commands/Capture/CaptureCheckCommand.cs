using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Base.Text;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.App.Commands.Capture;

/// <summary><c>barnabas capture check</c>: prints the problems and the routes of a capture. Stateless.</summary>
internal static class CaptureCheckCommand
{
    public static Command CreateCommand()
    {
        var format = new Option<string?>("--output", "-o")
        {
            Description = "The output format: json (one array) or jsonl (one line per finding or route). Default: text",
            HelpName = "FORMAT",
        }.OneOf("json", "jsonl");
        const string Description =
            "Check the database, the grants and the routes, and print the SQL that fixes each problem. "
            + "Changes nothing, and exits with 1 if it finds an error";
        return CaptureFile.CreateCommand("check", Description, [format], async (settings, parsed, cancellationToken) =>
        {
            var check = new CaptureCheck(settings);
            Finding? kafkaError = null;
            try
            {
                await CaptureFile.CheckBrokersAsync(settings, cancellationToken).ConfigureAwait(false);
            }
            catch (IOException unreachable)
            {
                kafkaError = new Finding(IsError: true, unreachable.Message);
            }

            await check.RunAsync(readsKafka: kafkaError is null, cancellationToken).ConfigureAwait(false);
            if (kafkaError is not null)
            {
                check.Findings.Add(kafkaError);
            }

            if (parsed.GetValue(format) is { } json)
            {
                AdminCommand.Print(CreateTable(check), json);
            }
            else
            {
                PrintText(check);
            }

            return check.Findings.Exists(finding => finding.IsError) ? 1 : 0;
        });
    }

    private static void PrintText(CaptureCheck check)
    {
        foreach (var finding in check.Findings.OrderByDescending(finding => finding.IsError))
        {
            Console.Out.WriteLine(Terminal.Escape($"{GetSeverity(finding)}: {finding}".ReplaceLineEndings(" ")));
        }

        foreach (var route in check.Routes)
        {
            var count = CountPartitions(check, route) is { } known ? $"{Plural.Format(known, "partition")}, " : "";
            var creation = IsNew(check, route) == true ? "new topic, " : "";
            Console.Out.WriteLine(Terminal.Escape($"{route.Table} -> {route.Topic.Name}, {creation}{count}{route.Partitioning}"));
        }

        if (check.Findings.Count == 0)
        {
            Console.Out.WriteLine("no problems found");
        }
    }

    private static Table CreateTable(CaptureCheck check)
    {
        var table = new Table("kind", "problem", "sql", "table", "topic", "new topic", "partitions", "partitioning");
        foreach (var finding in check.Findings.OrderByDescending(finding => finding.IsError))
        {
            table.Add(GetSeverity(finding), finding.Problem, finding.Sql, null, null, null, null, null);
        }

        foreach (var route in check.Routes)
        {
            table.Add(
                "route",
                null,
                null,
                route.Table.ToString(),
                route.Topic.Name,
                IsNew(check, route),
                CountPartitions(check, route),
                route.Partitioning
            );
        }

        return table;
    }

    private static string GetSeverity(Finding finding) => finding.IsError ? "error" : "warning";

    /// <summary>Returns null if Kafka could not be queried.</summary>
    private static bool? IsNew(CaptureCheck check, TableRoute route) =>
        check.Topics.TryGetValue(route.Topic.Name, out var topic) ? topic is null : null;

    private static int? CountPartitions(CaptureCheck check, TableRoute route) =>
        route.Topic.Partitions ?? check.Topics.GetValueOrDefault(route.Topic.Name)?.Partitions;
}
