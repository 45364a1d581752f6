using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client.Schemas;
using Barnabas.Registry.Rules;

namespace Barnabas.App.Commands.Schemas;

/// <summary><c>barnabas schema config</c>. Stateless.</summary>
internal static class SchemaConfigCommand
{
    private const string Default = "DEFAULT";

    public static Command Create()
    {
        var (name, format) = (SchemaCommands.CreateSubject(isOptional: true), AdminCommand.CreateFormatOption());
        var levelOption = new Option<string?>("--level")
        {
            Description = "Set the compatibility level, such as FULL; 'default' resets it",
            HelpName = "LEVEL",
        };
        var modeOption = new Option<string?>("--mode")
        {
            Description = "Set the mode, such as READONLY; 'default' resets it",
            HelpName = "MODE",
        };
        var validate = new Option<string?>("--validate-new-schemas")
        {
            Description = "With true, reject every fault in a new schema; with false, also accept invalid Avro names",
            HelpName = "BOOLEAN",
        }.OneOf("true", "false");
        var force = new Option<bool>("--force") { Description = "Allow the mode IMPORT although schemas exist" };
        var command = new Command("config", "Show or change the level and the mode of a subject, or the global ones")
        {
            name,
            levelOption,
            modeOption,
            validate,
            force,
            format,
        };
        return command.WithRegistry(
            async (client, parsed, cancellationToken) =>
            {
                var subject = parsed.GetValue(name);
                var (level, mode) = (
                    Parse(parsed.GetValue(levelOption), Settings.ParseLevel),
                    Parse(parsed.GetValue(modeOption), Settings.ParseMode)
                );

                // The level can change only while the mode allows writes.
                var isModeFirst = mode is Default or Settings.ReadWrite or Settings.Import;
                await (isModeFirst ? ChangeModeAsync() : ChangeConfigAsync()).ConfigureAwait(false);
                await (isModeFirst ? ChangeConfigAsync() : ChangeModeAsync()).ConfigureAwait(false);
                (await DescribeAsync(client, subject, cancellationToken).ConfigureAwait(false)).Print(parsed, format);

                async Task ChangeConfigAsync()
                {
                    await ChangeLevelAsync().ConfigureAwait(false);
                    if (parsed.GetValue(validate) is { } value)
                    {
                        await client
                            .SetFlagAsync(subject, Settings.ValidateField, bool.Parse(value), cancellationToken)
                            .ConfigureAwait(false);
                    }
                }

                Task ChangeLevelAsync() =>
                    level switch
                    {
                        null => Task.CompletedTask,
                        Default => client.ResetConfigAsync(subject, cancellationToken),
                        _ => client.SetLevelAsync(subject, level, cancellationToken),
                    };

                Task ChangeModeAsync() =>
                    mode switch
                    {
                        null => Task.CompletedTask,
                        Default => client.ResetModeAsync(subject, cancellationToken),
                        _ => client.SetModeAsync(subject, mode, parsed.GetValue(force), cancellationToken),
                    };
            }
        );
    }

    private static string? Parse(string? text, Func<string, string> parse)
    {
        try
        {
            return text?.ToUpperInvariant() switch
            {
                null => null,
                Default => Default,
                _ => parse(text),
            };
        }
        catch (Registry.RegistryException e)
        {
            throw new ArgumentException(e.Message, e);
        }
    }

    private static async Task<Table> DescribeAsync(RegistryClient client, string? subject, CancellationToken cancellationToken)
    {
        var global = await SubjectSettings.ReadAsync(client, null, cancellationToken).ConfigureAwait(false);
        var own = subject is null ? new() : await SubjectSettings.ReadAsync(client, subject, cancellationToken).ConfigureAwait(false);
        var table = new Table("setting", "value", "source");
        Add("level", own.Find(Settings.LevelField), global.Find(Settings.LevelField));
        Add("mode", global.Mode == SubjectSettings.ReadOnlyOverride ? null : own.Mode, global.Mode);
        if ((own.Find(Settings.ValidateField) ?? global.Find(Settings.ValidateField)) is not null)
        {
            Add(Settings.ValidateField, own.Find(Settings.ValidateField), global.Find(Settings.ValidateField));
        }

        return table;

        void Add(string name, string? value, string? inherited) =>
            table.Add(name, value ?? inherited ?? Table.Unknown, value is null ? "global" : "subject");
    }
}
