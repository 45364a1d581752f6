using Barnabas.Base.Text;

namespace Barnabas.App.Parsing;

/// <summary>Finds the option or command that the user probably meant. Returns null rather than an unrelated name. Stateless.</summary>
internal static class Suggestions
{
    /// <summary>
    /// Maps options of rpk, kcat and Kafka's tools to the equivalent <c>barnabas</c> option. An empty command name matches every command.
    /// </summary>
    private static readonly (string Command, string Option, string Others)[] ForeignOptions =
    [
        ("start", "--listen", "--port -p --host --address --bind --bootstrap-server"),
        ("start", "--config", "--override --set -c"),
        ("start", "--data", "--data-dir --dir -d --log-dirs --log-dir"),
        ("start", "--nodes", "--brokers --replicas -n"),
        ("start", "--verbose", "--debug -v"),
        ("start", "--quiet", "--silent -q"),
        ("start", "--tls", "--ssl --cert"),
        ("start", "--insecure-allow-public", "--insecure"),
        ("consume", "--from", "--offset --start --since"),
        ("consume", "--count", "-c --max-messages --limit"),
        ("consume", "--group", "-G --group-id"),
        ("consume", "--output", "-f --format -J"),
        ("consume", "--regex", "--include --pattern"),
        ("consume", "--until", "--to --end"),
        ("produce", "--format", "-K --key-separator"),
        ("produce", "--compression", "--compression-codec"),
        ("seek", "--to", "--to-offset --to-datetime --to-earliest --to-latest --offset"),
        ("trim", "--before", "--offset --to"),
        ("reassign", "--file", "--reassignment-json-file"),
        ("reassign", "--to", "--broker-list"),
        ("reassign", "--wait", "--verify --watch"),
        ("elect", "--unclean", "--election-type"),
        ("", "--ignore-racks", "--disable-rack-aware"),
        ("", "--command-config", "-F --consumer.config --producer.config --config-file"),
        ("", "--brokers", "--broker-list --bootstrap"),
        ("", "-X", "--command-property --consumer-property --producer-property"),
    ];

    private static readonly (string Command, string Others)[] ForeignCommands =
    [
        ("list", "ls"),
        ("describe", "show info get"),
        ("create", "add new"),
        ("add", "create"),
        ("delete", "rm remove"),
        ("remove", "rm delete"),
        ("seek", "reset reset-offsets"),
        ("alter", "update alter-config"),
        ("trim", "trim-prefix delete-records"),
        ("info", "status describe list metadata"),
        ("rebalance", "balance"),
        ("decommission", "drain unregister"),
        ("reassign", "move"),
    ];

    /// <summary>The option of a command that an unknown option stands for, or null.</summary>
    public static string? FindOption(string command, string option, IReadOnlyCollection<string> known)
    {
        if (
            ForeignOptions
                .FirstOrDefault(entry =>
                    (entry.Command == command || entry.Command == "")
                    && known.Contains(entry.Option)
                    && entry.Others.Split(' ').Contains(option)
                )
                .Option is
            { } equivalent
        )
        {
            return equivalent;
        }

        // Only long options are suggested, because every short option is one edit away from every other.
        var names = known.Where(name => name.StartsWith("--", StringComparison.Ordinal)).Select(name => name[2..]);
        return FindMisspelled(option.TrimStart('-'), names) is { } nearest ? $"--{nearest}" : null;
    }

    /// <summary>The command that an unknown word stands for, or null.</summary>
    public static string? FindCommand(string word, IReadOnlyCollection<string> known) =>
        ForeignCommands.FirstOrDefault(entry => known.Contains(entry.Command) && entry.Others.Split(' ').Contains(word)).Command
        ?? FindMisspelled(word, known);

    // The first letter must match: typos rarely change it, and unrelated words such as merge and purge are otherwise too similar.
    private static string? FindMisspelled(string word, IEnumerable<string> known) =>
        word.Length < 2
            ? null
            : NearestName.Find(word, known.Where(name => char.ToLowerInvariant(name[0]) == char.ToLowerInvariant(word[0])));
}
