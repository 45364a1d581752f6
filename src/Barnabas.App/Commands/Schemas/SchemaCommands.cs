using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.Client.Schemas;

namespace Barnabas.App.Commands.Schemas;

/// <summary><c>barnabas schema</c>, and what its subcommands share. Stateless.</summary>
internal static class SchemaCommands
{
    public static Command CreateCommand() =>
        new("schema", "Manage the schemas of a schema registry")
        {
            SchemaReadCommands.CreateList(),
            SchemaReadCommands.CreateGet(),
            SchemaFileCommands.CreateAdd(),
            SchemaFileCommands.CreateCheck(),
            SchemaDeleteCommand.Create(),
            SchemaConfigCommand.Create(),
            SchemaTransferCommands.CreateExport(),
            SchemaTransferCommands.CreateImport(),
        };

    /// <summary>Adds the connection options, and an action that receives a client.</summary>
    public static Command WithRegistry(this Command command, Func<RegistryClient, ParseResult, CancellationToken, Task> action)
    {
        var url = new RegistryOption();
        var file = new Option<string?>(ConnectionOptions.FileOption)
        {
            Description = "Client settings, such as TLS and SASL, in the format of Kafka's tools",
            HelpName = "client.properties",
        };
        var brokers = new Option<string?>(ConnectionOptions.BrokerOptions[0], [.. ConnectionOptions.BrokerOptions.Skip(1)])
        {
            Description = "The bootstrap servers of the cluster that the registry should belong to",
            HelpName = "HOST:PORT",
        };
        command.Add(url);
        command.Add(brokers);
        command.Add(file);
        command.SetCheckedAction(
            async (parsed, cancellationToken) =>
            {
                var settings = RegistryConnection.ReadSettings(parsed.GetValue(file), parsed.GetValue(brokers));
                var (urls, origin) = RegistryConnection.Choose(
                    parsed.GetValue(url),
                    settings,
                    Environment.GetEnvironmentVariable(RegistryConnection.Variable)
                );
                var locator = new RegistryLocator(settings, warning => ErrorOutput.Report(warning));
                (var transport, urls, origin) = await locator.OpenAsync(urls, origin, cancellationToken).ConfigureAwait(false);
                using var client = new RegistryClient(transport);
                if (command.Options.Any(option => option.Name == "--execute"))
                {
                    Console.Error.WriteLine($"Registry at {Terminal.Escape(urls)} (from {origin})");
                }

                await action(client, parsed, cancellationToken).ConfigureAwait(false);
                return 0;
            }
        );
        return command;
    }

    public static Argument<string> CreateSubject(bool isOptional = false) =>
        new("subject")
        {
            Description = "The subject, such as orders-value",
            Arity = isOptional ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };

    /// <summary>Returns JSON in ASCII, which no shell's redirection changes, but with the readable escape for quotes.</summary>
    public static string FormatJson<T>(T value, JsonTypeInfo<T> type) =>
        string.Join(
            @"\\",
            JsonSerializer.Serialize(value, type).Split(@"\\").Select(part => part.Replace(@"\u0022", "\\\"", StringComparison.Ordinal))
        );

    public static void Print(this Table table, ParseResult parsed, Option<string?> format) =>
        table.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
}
