using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Operations.Diagnosis;

namespace Barnabas.App.Commands.Doctor;

/// <summary><c>barnabas doctor</c>: diagnoses common problems of a cluster. Stateless.</summary>
internal static class DoctorCommand
{
    public static Command CreateCommand()
    {
        var format = new Option<string?>("--output", "-o")
        {
            Description = "The output format: json (one array) or jsonl (one line per finding). Default: text",
            HelpName = "FORMAT",
        };
        var command = new Command("doctor", "Diagnose a cluster and suggest fixes. Exits with 1 unless it is healthy") { format };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
                await using var _ = admin.ConfigureAwait(false);
                var findings = new List<Finding>();
                var output = parsed.InvocationConfiguration.Output;
                var diagnosis = new ClusterDiagnosis(admin)
                {
                    OtherChecks = [(DenialDiagnosis.About, () => DenialDiagnosis.RunAsync(admin, cancellationToken))],
                };
                await foreach (var finding in diagnosis.RunAsync(cancellationToken).ConfigureAwait(false))
                {
                    findings.Add(finding);
                    if (parsed.GetValue(format) is null)
                    {
                        output.WriteLine(Terminal.Escape(finding.IsProblem ? finding.Message : $"note: {finding.Message}"));
                    }
                }

                var hasProblem = findings.Exists(finding => finding.IsProblem);
                if (parsed.GetValue(format) is not null)
                {
                    AdminCommand.Print(CreateTable(findings), parsed.GetValue(format));
                }
                else if (!hasProblem)
                {
                    output.WriteLine("no problems found");
                }

                return hasProblem ? 1 : 0;
            }
        );
        return command;
    }

    /// <summary>Returns the output in the JSON formats.</summary>
    public static Table CreateTable(List<Finding> findings)
    {
        var table = new Table("about", "finding", "severity");
        findings.ForEach(finding =>
            table.Add(
                finding.About,
                finding.Message,
                finding switch
                {
                    { IsUnknown: true } => "unknown",
                    { IsProblem: true } => "problem",
                    _ => "note",
                }
            )
        );
        return table;
    }
}
