using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Operations.Decoding;

namespace Barnabas.App.Commands.Schemas;

/// <summary>The option that selects a schema registry. Immutable.</summary>
internal sealed class RegistryOption : Option<string?>
{
    public RegistryOption()
        : base(RegistryConnection.UrlOption)
    {
        Description =
            $"The registry's URLs, separated by commas. Default: {ClientSettings.RegistryUrlKey} of "
            + $"{ConnectionOptions.FileOption}, then {RegistryConnection.Variable}, then the registry of a local cluster";
        HelpName = "URL";
    }

    /// <summary>Opens the registry of a command that also connects to a cluster. Returns null if the command needs none.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="users">The options that need a registry.</param>
    /// <param name="cancellationToken">Cancels the search for the registry.</param>
    /// <exception cref="ArgumentException">The option has no effect, or the settings are invalid.</exception>
    public async Task<SchemaCatalog?> OpenAsync(ParseResult parsed, Option[] users, CancellationToken cancellationToken)
    {
        if (!Array.Exists(users, option => option is Option<bool> flag ? parsed.GetValue(flag) : parsed.GetResult(option) is not null))
        {
            return parsed.GetValue(this) is null
                ? null
                : throw new ArgumentException($"{Name} has no effect without {string.Join(" or ", users.Select(each => each.Name))}");
        }

        var settings = ConnectionOptions.Shared.GetSettings(parsed);
        var variable = Environment.GetEnvironmentVariable(RegistryConnection.Variable);
        var (urls, origin) = RegistryConnection.Choose(parsed.GetValue(this), settings, variable);
        var locator = new RegistryLocator(settings, warning => ErrorOutput.Report(warning)) { UsesRecords = true };
        var (transport, _, _) = await locator.OpenAsync(urls, origin, cancellationToken).ConfigureAwait(false);

        // A command decodes one record at a time and shares its heap with no broker, so it can use larger parts of the heap.
        return new(transport, new(4 * MemoryLimit.HeapBytes, TimeProvider.System));
    }
}
