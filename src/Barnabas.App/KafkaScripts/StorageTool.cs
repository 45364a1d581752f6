using System.Globalization;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement.Startup;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-storage</c>: formats the directories of a node before its first start. Stateless; blocks.</summary>
internal static class StorageTool
{
    private const string VotersKey = "controller.quorum.voters",
        FeatureLevelsHint = "a new cluster starts with the feature levels of Kafka 4.3; change them while the cluster runs";

    private static readonly Dictionary<string, string> ShortNames = new()
    {
        ["-t"] = "--cluster-id",
        ["-c"] = "--config",
        ["-g"] = "--ignore-formatted",
        ["-s"] = "--standalone",
        ["-N"] = "--no-initial-controllers",
        ["-I"] = "--initial-controllers",
        ["-h"] = "--help",
        ["-r"] = "--release-version",
        ["-f"] = "--feature",
        ["-S"] = "--add-scram",
    };

    public static KafkaTool Create() =>
        new(
            "kafka-storage",
            "config= cluster-id= ignore-formatted standalone no-initial-controllers initial-controllers= add-scram=",
            new Dictionary<string, string>
            {
                ["release-version"] = FeatureLevelsHint,
                ["feature"] = FeatureLevelsHint,
                ["version-mapping"] = FeatureLevelsHint,
                ["feature-dependencies"] = FeatureLevelsHint,
            },
            (arguments, output, _) => Task.FromResult(Run(arguments, output))
        )
        {
            Subcommands = "format info random-uuid",
            ShortNames = ShortNames,
        };

    private static int Run(ToolOptions arguments, TextWriter output)
    {
        var action = arguments.GetAction("format", "info", "random-uuid");
        if (action == "random-uuid")
        {
            output.WriteLine(StorageFormatter.NewId());
            return 0;
        }

        try
        {
            // Like Kafka's tool, this ignores the environment variables of a container.
            var config = ConfigLoader.Load(new ConfigInputs { File = arguments.GetRequired("config"), AllowPublic = true }, warning =>
                Console.Error.WriteLine($"barnabas: {warning}")
            );
            return action == "info" ? Info(config, output) : Format(config, arguments, output);
        }
        catch (Exception exception) when (StartupErrors.Explain(exception) is { } message)
        {
            return ErrorOutput.Report(message);
        }
    }

    private static int Format(BrokerConfig config, ToolOptions arguments, TextWriter output)
    {
        var cluster = arguments.GetRequired("cluster-id");
        var voters = ReadInitialVoters(config, arguments);
        config = config.WithBootstrapUsers([.. arguments.GetValues("add-scram").Select(ScramArgument.Parse)]);
        var directories = StorageFormatter.Inspect(config);
        if (
            directories.FirstOrDefault(directory => directory.Meta is { } meta && meta.ClusterId != cluster) is
            { Meta: { } foreignMeta } foreign
        )
        {
            throw new StartupException($"{foreign.Path} belongs to cluster {foreignMeta.ClusterId}, not to {cluster}");
        }

        if (directories.FirstOrDefault(directory => directory.Meta is not null).Path is { } formatted && !arguments.Has("ignore-formatted"))
        {
            throw new StartupException(
                $"Log directory {formatted} is already formatted. Use --ignore-formatted to ignore this directory and format the others."
            );
        }

        // The metadata directory is formatted first, because the other directories depend on it.
        foreach (
            var (path, _) in directories
                .Where(directory => directory.Meta is null)
                .OrderByDescending(directory => directory.Path == config.MetadataLogDir)
        )
        {
            StorageFormatter.Run(config, path, cluster, voters);
            output.WriteLine(
                $"Formatting {(path != config.MetadataLogDir ? "data" : voters.Count > 0 ? "dynamic metadata voter" : "metadata")} "
                    + $"directory {path} "
                    + $"with metadata.version {StorageFormatter.MetadataVersionName}."
            );
        }

        if (directories.All(directory => directory.Meta is not null))
        {
            output.WriteLine("All of the log directories are already formatted.");
        }

        return 0;
    }

    private static int Info(BrokerConfig config, TextWriter output)
    {
        var directories = StorageFormatter.Inspect(config);
        var problems = directories
            .Where(directory => directory.Meta is null)
            .Select(directory => $"{directory.Path} {(Directory.Exists(directory.Path) ? "is not formatted." : "does not exist")}")
            .ToList();
        var found = directories.Where(directory => Directory.Exists(directory.Path)).Select(directory => directory.Path).ToList();
        Write(output, "Found log directory:", "Found log directories:", found);
        if (directories.FirstOrDefault(directory => directory.Meta is not null).Meta is { } meta)
        {
            output.WriteLine(
                $"Found metadata: {{cluster.id={meta.ClusterId}, "
                    + $"{(meta.DirectoryId is { } id ? $"directory.id={id}, " : "")}node.id={meta.NodeId}, version=1}}\n"
            );
        }

        Write(output, "Found problem:", "Found problems:", problems);
        return problems.Count > 0 ? 1 : 0;
    }

    private static void Write(TextWriter output, string singular, string plural, List<string> lines)
    {
        if (lines.Count > 0)
        {
            output.WriteLine($"{(lines.Count == 1 ? singular : plural)}\n{string.Concat(lines.Select(line => $"  {line}\n"))}");
        }
    }

    private static IReadOnlyList<InitialVoter> ReadInitialVoters(BrokerConfig config, ToolOptions arguments)
    {
        string[] modes = [.. new[] { "standalone", "initial-controllers", "no-initial-controllers" }.Where(arguments.Has)];
        var hasStaticVoters = config.Items(VotersKey).Length > 0;
        if (modes.Length > 1 || (hasStaticVoters && modes is [not "no-initial-controllers"]))
        {
            throw new ArgumentException(
                hasStaticVoters
                    ? $"{VotersKey} already lists the controllers; remove --{modes[0]}"
                    : $"--{string.Join(" and --", modes)} cannot be combined; use one of them"
            );
        }

        if (!hasStaticVoters && config.HasController && modes.Length == 0)
        {
            throw new ArgumentException(
                $"{VotersKey} is not set, so pass one of --standalone, --initial-controllers and --no-initial-controllers"
            );
        }

        return modes is ["standalone"] ? [StorageFormatter.CreateStandaloneVoter(config)]
            : modes is ["initial-controllers"] ? [.. arguments.GetValue("initial-controllers")!.Split(',').Select(ParseVoter)]
            : [];
    }

    private static InitialVoter ParseVoter(string text)
    {
        var at = text.IndexOf('@');
        var directory = text.LastIndexOf(':');
        return
            at > 0
            && directory > at
            && int.TryParse(text[..at], NumberStyles.None, CultureInfo.InvariantCulture, out var node)
            && HostAndPort.TryParse(text[(at + 1)..directory], out var host)
            && host.Port > 0
            && Uuid.TryParse(text[(directory + 1)..], out var id)
            ? new InitialVoter(node, host, id)
            : throw new ArgumentException($"--initial-controllers: '{text}' is not ID@HOST:PORT:DIRECTORY-ID");
    }
}
