using System.CommandLine;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.Commands.Doctor;

/// <summary><c>barnabas doctor</c>: finds what newcomers stumble over. Stateless.</summary>
internal static class DoctorCommand
{
    private const int CallTimeoutMs = 30_000;

    /// <summary>The command, with its options.</summary>
    public static Command New()
    {
        var format = new Option<string?>("--output", "-o") { Description = "Sentences, or json (one array) or jsonl (a line for each)", HelpName = "FORMAT" };
        var command = new Command("doctor", "Looks for what is wrong with a cluster, and says what to do; exits with 1 if it finds a problem") { format };
        ClusterFlags.Shared.AddTo(command);
        command.Does(async (parsed, cancel) =>
        {
            async Task<Admin> Connect(string? broker)
            {
                var defaults = new AdminOptions { CallTimeoutMs = CallTimeoutMs };
                var options = await ClusterFlags.Shared.ReadAsync(parsed, defaults, cancel).ConfigureAwait(false);
                options.BootstrapServers = broker ?? options.BootstrapServers;
                return new Admin(options);
            }

            var admin = await Connect(null).ConfigureAwait(false);
            await using var _ = admin.ConfigureAwait(false);
            var (table, findings) = (parsed.GetValue(format) is null ? null : new Table("about", "finding", "severity"), 0);
            await foreach (var (about, message, isProblem) in new Examination(admin, Connect).RunAsync(cancel).ConfigureAwait(false))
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
                Console.Out.WriteLine("nothing is wrong");
            }

            return findings > 0 ? 1 : 0;
        });
        return command;
    }
}
