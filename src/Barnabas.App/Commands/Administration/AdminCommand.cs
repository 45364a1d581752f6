using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.Topics;

namespace Barnabas.App.Commands.Administration;

/// <summary>Options and helpers that the commands with an admin client share. Stateless.</summary>
internal static class AdminCommand
{
    private const int CallTimeoutMs = 30_000;

    /// <summary>Creates a command whose action receives an admin client.</summary>
    public static Command Create(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<Admin, ParseResult, CancellationToken, Task> action,
        ClientKinds kinds = ClientKinds.AdminOnly
    )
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

        ConnectionOptions.Shared.AddTo(command, kinds);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                var admin = await CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
                await using (admin.ConfigureAwait(false))
                {
                    await action(admin, parsed, cancellationToken).ConfigureAwait(false);
                }

                return 0;
            }
        );
        return command;
    }

    /// <summary>Creates an admin client for the cluster that the options select.</summary>
    public static async Task<Admin> CreateAdminAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var options = await ConnectionOptions
            .Shared.ReadAsync(parsed, new AdminOptions { CallTimeoutMs = CallTimeoutMs }, cancellationToken)
            .ConfigureAwait(false);
        return new Admin(options);
    }

    /// <summary>Returns the configuration of a running broker, without sensitive values.</summary>
    public static async Task<IReadOnlyDictionary<string, string>> GetBrokerConfigAsync(Admin admin, CancellationToken cancellationToken)
    {
        var brokers = (await admin.Cluster.DescribeAsync(cancellationToken).ConfigureAwait(false)).Brokers;
        var config = await admin
            .Configs.DescribeAsync(ConfigResource.Broker(brokers.First(broker => !broker.IsFenced).Id), cancellationToken)
            .ConfigureAwait(false);
        return config
            .Where(entry => entry.Value is not null)
            .ToDictionary(entry => entry.Name, entry => entry.Value!, StringComparer.Ordinal);
    }

    /// <summary>The option for the format of a table.</summary>
    public static Option<string?> CreateFormatOption() =>
        new Option<string?>("--output", "-o") { Description = Table.FormatHelp, HelpName = "FORMAT" }.OneOf("table", "json", "jsonl");

    /// <summary>The option for the partition count of a new topic.</summary>
    public static Option<int?> CreatePartitionsOption() =>
        new Option<int?>("--partitions", "-p") { Description = "The number of partitions. Default: the broker's num.partitions" }.AtLeast(
            -1
        );

    /// <summary>The option for the replication factor of a new topic.</summary>
    public static Option<int?> CreateReplicasOption() =>
        new Option<int?>("--replicas", "-r", "--replication-factor")
        {
            Description = "The replication factor. Default: the broker's default.replication.factor",
        }.AtLeast(-1, short.MaxValue);

    /// <summary>Creates an option whose value is a <see cref="RecordPosition"/>.</summary>
    /// <param name="name">The name of the option.</param>
    /// <param name="description">The help text.</param>
    /// <param name="isShort">True to omit the position syntax from the help, because another option of the command shows it.</param>
    public static Option<string?> CreatePositionOption(string name, string description, bool isShort = false)
    {
        var option = new Option<string?>(name)
        {
            Description = isShort ? description : $"{description}. A position is {RecordPosition.Forms}",
            HelpName = RecordPosition.HelpName,
        };
        option.CompletionSources.Add(RecordPosition.Words);
        return option;
    }

    /// <summary>Reads a position with the client settings of the command line.</summary>
    public static Task<(OffsetTarget Target, OrderedDictionary<TopicPartition, LogOffsets> Logs)> ReadPositionAsync(
        Admin admin,
        ParseResult parsed,
        RecordPosition position,
        TopicPartition[] partitions,
        CancellationToken cancellationToken
    ) =>
        position.ReadAsync(
            admin,
            partitions,
            ConnectionOptions.Shared.GetSettings(parsed).Configure(new ConsumerOptions()),
            cancellationToken
        );

    /// <summary>Creates <c>--execute</c>. Without that option, a destructive command only prints its plan.</summary>
    public static Option<bool> CreateExecuteOption() => new("--execute") { Description = "Apply the change. Default: only show the plan" };

    /// <summary>Creates the option that skips the rejections of <see cref="StateLoss"/>.</summary>
    public static Option<bool> CreateAllowInternalOption() =>
        new(StateLoss.Override)
        {
            Description = "Allow a change that destroys the state in an internal topic, such as the offsets of all groups",
        };

    /// <summary>Prints a plan and the cluster that it applies to. Returns true if the user asked to execute it.</summary>
    public static async Task<bool> ConfirmAsync(
        Admin admin,
        ParseResult parsed,
        Table plan,
        Option<bool> execute,
        CancellationToken cancellationToken
    )
    {
        await PlanOutput.PrintClusterAsync(admin, parsed, cancellationToken).ConfigureAwait(false);
        Print(plan, null);
        return PlanOutput.Confirm(parsed, execute);
    }

    /// <summary>Prints a table to standard output.</summary>
    public static void Print(Table table, string? format)
    {
        using var output = new BufferedStream(new StandardOutput());
        table.Print(format, output);
    }

    /// <summary>Parses <c>KEY=VALUE</c>.</summary>
    /// <exception cref="ArgumentException">The key or the equals sign is missing.</exception>
    public static KeyValuePair<string, string> ParseSetting(string text) =>
        text.IndexOf('=') is > 0 and var separator
            ? KeyValuePair.Create(text[..separator], text[(separator + 1)..])
            : throw new ArgumentException($"{text}: expected KEY=VALUE");
}
