using System.CommandLine;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands;

/// <summary>What commands have in common that look at a cluster or change it. Stateless.</summary>
internal static class AdminCommand
{
    private const int CallMsMax = 30_000;

    /// <summary>Makes a command that is given a client.</summary>
    public static Command New(string name, string description, IEnumerable<Symbol> symbols, Func<Admin, ParseResult, CancellationToken, Task> does)
    {
        var command = new Command(name, description);
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument)
            {
                command.Add(argument);
            }
            else
            {
                command.Add((Option)symbol);
            }
        }

        ClusterFlags.Shared.AddTo(command);
        command.Does(async (parsed, cancel) =>
        {
            var admin = await NewAdminAsync(parsed, cancel).ConfigureAwait(false);
            await using (admin.ConfigureAwait(false))
            {
                await does(admin, parsed, cancel).ConfigureAwait(false);
            }

            return 0;
        });
        return command;
    }

    /// <summary>A client for the cluster that the options name.</summary>
    public static async Task<Admin> NewAdminAsync(ParseResult parsed, CancellationToken cancel)
    {
        var options = await ClusterFlags.Shared.ReadAsync<AdminOptions>(parsed, cancel).ConfigureAwait(false);
        options.CallTimeoutMs = Math.Min(options.CallTimeoutMs, CallMsMax);
        return new Admin(options);
    }

    /// <summary>The settings of a broker that runs; without secrets.</summary>
    public static async Task<IReadOnlyDictionary<string, string>> BrokerSettingsAsync(Admin admin, CancellationToken cancel)
    {
        var brokers = (await admin.Cluster.DescribeAsync(cancel).ConfigureAwait(false)).Brokers;
        var config = await admin.Configs.DescribeAsync(ConfigResource.Broker(brokers.First(broker => !broker.IsFenced).Id), cancel).ConfigureAwait(false);
        return config.Where(entry => entry.Value is not null).ToDictionary(entry => entry.Name, entry => entry.Value!, StringComparer.Ordinal);
    }

    /// <summary>How rows are printed.</summary>
    public static Option<string?> Format() => new("--output", "-o") { Description = Table.Formats, HelpName = "FORMAT" };

    /// <summary>For what cannot be taken back: without it the plan is shown, and nothing is done.</summary>
    public static Option<bool> Execute() => new("--execute") { Description = "Does it; without, it is only shown" };

    /// <summary>True where it is to be done. Else says how.</summary>
    public static bool IsMeant(ParseResult parsed, Option<bool> execute)
    {
        if (!parsed.GetValue(execute))
        {
            Console.Error.WriteLine("Nothing was changed: --execute does it.");
        }

        return parsed.GetValue(execute);
    }

    /// <summary>Prints rows where a program may read them.</summary>
    public static void Print(Table table, string? format)
    {
        using var output = new BufferedStream(Console.OpenStandardOutput());
        table.Print(format, output);
    }

    /// <summary>A key and its value.</summary>
    /// <exception cref="ArgumentException">There is no equals sign between them.</exception>
    public static KeyValuePair<string, string> Setting(string text) => text.IndexOf('=') is > 0 and var at
        ? KeyValuePair.Create(text[..at], text[(at + 1)..]) : throw new ArgumentException($"{text}: expected KEY=VALUE");
}
