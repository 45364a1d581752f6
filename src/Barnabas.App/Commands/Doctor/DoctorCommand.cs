using System.CommandLine;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Client.Administering.Diagnosis;

namespace Barnabas.App.Commands.Doctor;

/// <summary><c>barnabas doctor</c>: diagnoses common problems of a cluster. Stateless.</summary>
internal static class DoctorCommand
{
    public static Command CreateCommand()
    {
        var format = new Option<string?>("--output", "-o")
        {
            Description = "The output format: json (one array) or jsonl (one line per finding). Default: text", HelpName = "FORMAT",
        };
        var command = new Command("doctor", "Diagnose a cluster and suggest fixes. Exits with 1 if it finds a problem") { format };
        ConnectionOptions.Shared.AddTo(command);
        command.SetCheckedAction(async (parsed, cancellationToken) =>
        {
            var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
            await using var _ = admin.ConfigureAwait(false);
            var (table, findings) = (parsed.GetValue(format) is null ? null : new Table("about", "finding", "severity"), 0);
            await foreach (var (about, message, isProblem) in new ClusterDiagnosis(admin).RunAsync(cancellationToken)
                .ConfigureAwait(false))
            {
                findings += isProblem ? 1 : 0;
                table?.Add(about, message, isProblem ? "problem" : "note");
                if (table is null)
                {
                    Console.Out.WriteLine(Terminal.Escape(Encoding.UTF8.GetBytes(isProblem ? message : $"note: {message}")));
                }
            }

            if (table is not null)
            {
                AdminCommand.Print(table, parsed.GetValue(format));
            }
            else if (findings == 0)
            {
                Console.Out.WriteLine("no problems found");
            }

            return findings > 0 ? 1 : 0;
        });
        return command;
    }
}
