using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Base.Failures;
using Barnabas.Client;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Tiering;

/// <summary><c>barnabas tier status</c>: shows both tiers of each partition, and the failures of all brokers. Stateless.</summary>
internal static class TierStatusCommand
{
    public static Command CreateCommand()
    {
        var topic = new Argument<string?>("topic")
        {
            Description = "The topic. Default: all tiered topics",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var format = AdminCommand.CreateFormatOption();
        var command = new Command("status", "Show the sizes, upload backlog and errors of tiered partitions. Exits with 1 on a problem")
        {
            topic,
            format,
        };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
                await using var _ = admin.ConfigureAwait(false);
                var report = await ReadAsync(admin, parsed.GetValue(topic), cancellationToken).ConfigureAwait(false);
                if (report.Topics.Count == 0)
                {
                    PlanOutput.PrintEmpty(parsed, CreateTable(report), format, "No topic that you may describe is tiered.");
                }
                else
                {
                    CreateTable(report).Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
                }

                List<Finding> findings =
                [
                    .. await FailureDiagnosis.RunAsync(admin, FailureKind.Tiering, cancellationToken).ConfigureAwait(false),
                    .. TierDiagnosis.Examine(report),
                ];
                findings.ForEach(finding =>
                    Console.Error.WriteLine(Terminal.Escape(finding.IsProblem ? finding.Message : $"note: {finding.Message}"))
                );
                return findings.Exists(finding => finding.IsProblem) || report.Partitions.Any(each => each.Status?.Error != "") ? 1 : 0;
            }
        );
        return command;
    }

    private static async Task<TierReport> ReadAsync(Admin admin, string? topic, CancellationToken cancellationToken)
    {
        // This reports a missing topic or permission.
        await (topic is null ? Task.CompletedTask : admin.Topics.DescribeAsync(topic, cancellationToken)).ConfigureAwait(false);
        var report = await TierReport.ReadAsync(admin, topic, TierReport.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        return report.Coverage is { Responded.Count: 0, Missing: [var first, ..] }
                ? throw new ArgumentException($"no broker reports the state of tiered storage: {first.Message}")
            : topic is not null && report.Topics.Count == 0 ? throw new ArgumentException($"the topic {topic} is not tiered")
            : report;
    }

    private static Table CreateTable(TierReport report)
    {
        string[] figures = ["start", "local start", "local size", "remote size", "backlog", "error", "audited", "unuploaded seconds"];
        var table = new Table(["topic", "partition", .. figures]);
        foreach (var (name, status) in report.Partitions)
        {
            object?[] cells = status is null
                ? [.. figures.Select(_ => Table.Unknown)]
                :
                [
                    status.LogStartOffset,
                    status.LocalStartOffset,
                    new ByteCount(status.LocalBytes),
                    new ByteCount(status.RemoteBytes),
                    new ByteCount(status.BacklogBytes),
                    status.Error == "" ? null : status.Error,
                    status.UnknownObjects >= 0,
                    status.UnuploadedAgeMs < 0 ? Table.Unknown : status.UnuploadedAgeMs / 1000,
                ];
            table.Add([name.Topic, name.Partition, .. cells]);
        }

        return table;
    }
}
