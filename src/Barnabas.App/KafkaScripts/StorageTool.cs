using System.Globalization;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-storage</c>: formats the directories of a node before its first start. Stateless; blocks.</summary>
internal static class StorageTool
{
    private const string VotersKey = "controller.quorum.voters", NewClusters = "a new cluster starts with the feature levels of Kafka 4.3; change them while the cluster runs";

    private static readonly Dictionary<string, string> ShortNames = new()
    {
        ["-t"] = "--cluster-id", ["-c"] = "--config", ["-g"] = "--ignore-formatted", ["-s"] = "--standalone", ["-N"] = "--no-initial-controllers",
        ["-I"] = "--initial-controllers", ["-h"] = "--help", ["-r"] = "--release-version", ["-f"] = "--feature", ["-S"] = "--add-scram",
    };

    public static KafkaTool New() => new(
        "kafka-storage",
        "config= cluster-id= ignore-formatted standalone no-initial-controllers initial-controllers= add-scram=",
        new Dictionary<string, string>
        {
            ["release-version"] = NewClusters, ["feature"] = NewClusters,
            ["version-mapping"] = NewClusters, ["feature-dependencies"] = NewClusters,
        },
        (given, output, _) => Task.FromResult(Run(given, output)))
    {
        Words = "format info random-uuid", ShortNames = ShortNames,
    };

    private static int Run(ToolOptions given, TextWriter output)
    {
        var action = given.Action("format", "info", "random-uuid");
        if (action == "random-uuid")
        {
            output.WriteLine(NodeFormat.NewId());
            return 0;
        }

        try
        {
            // Like Kafka's tool, this ignores the environment variables of a container.
            var config = ConfigLoader.Load(new ConfigInputs { File = given.Needed("config"), AllowPublic = true }, warning => Console.Error.WriteLine($"barnabas: {warning}"));
            return action == "info" ? Info(config, output) : Format(config, given, output);
        }
        catch (Exception fault) when (StartupFaults.Explain(fault) is { } sentence)
        {
            return WrongCall.Tell(sentence);
        }
    }

    private static int Format(BrokerConfig config, ToolOptions given, TextWriter output)
    {
        var cluster = given.Needed("cluster-id");
        var voters = Voters(config, given);
        config = config.BeginningWith([.. given.Values("add-scram").Select(ScramArgument.Parse)]);
        var directories = NodeFormat.Look(config);
        if (directories.FirstOrDefault(directory => directory.Meta is { } meta && meta.ClusterId != cluster) is { Meta: { } other } strange)
        {
            throw new StartupException($"{strange.Path} belongs to cluster {other.ClusterId}, not to {cluster}");
        }

        if (directories.FirstOrDefault(directory => directory.Meta is not null).Path is { } formatted && !given.Has("ignore-formatted"))
        {
            throw new StartupException($"Log directory {formatted} is already formatted. Use --ignore-formatted to ignore this directory and format the others.");
        }

        // The metadata directory is formatted first, because the other directories depend on it.
        foreach (var (path, _) in directories.Where(directory => directory.Meta is null).OrderByDescending(directory => directory.Path == config.MetadataLogDir))
        {
            NodeFormat.Run(config, path, cluster, voters);
            output.WriteLine($"Formatting {(path != config.MetadataLogDir ? "data" : voters.Count > 0 ? "dynamic metadata voter" : "metadata")} directory {path} "
                + $"with metadata.version {NodeFormat.MetadataVersionName}.");
        }

        if (directories.All(directory => directory.Meta is not null))
        {
            output.WriteLine("All of the log directories are already formatted.");
        }

        return 0;
    }

    private static int Info(BrokerConfig config, TextWriter output)
    {
        var directories = NodeFormat.Look(config);
        var problems = directories.Where(directory => directory.Meta is null)
            .Select(directory => $"{directory.Path} {(Directory.Exists(directory.Path) ? "is not formatted." : "does not exist")}").ToList();
        var found = directories.Where(directory => Directory.Exists(directory.Path)).Select(directory => directory.Path).ToList();
        Write(output, "Found log directory:", "Found log directories:", found);
        if (directories.FirstOrDefault(directory => directory.Meta is not null).Meta is { } meta)
        {
            output.WriteLine($"Found metadata: {{cluster.id={meta.ClusterId}, {(meta.DirectoryId is { } id ? $"directory.id={id}, " : "")}node.id={meta.NodeId}, version=1}}\n");
        }

        Write(output, "Found problem:", "Found problems:", problems);
        return problems.Count > 0 ? 1 : 0;
    }

    private static void Write(TextWriter output, string one, string several, List<string> lines)
    {
        if (lines.Count > 0)
        {
            output.WriteLine($"{(lines.Count == 1 ? one : several)}\n{string.Concat(lines.Select(line => $"  {line}\n"))}");
        }
    }

    private static IReadOnlyList<FirstVoter> Voters(BrokerConfig config, ToolOptions given)
    {
        string[] ways = [.. new[] { "standalone", "initial-controllers", "no-initial-controllers" }.Where(given.Has)];
        var areNamed = config.Items(VotersKey).Length > 0;
        if (ways.Length > 1 || (areNamed && ways is [not "no-initial-controllers"]))
        {
            throw new ArgumentException(areNamed ? $"{VotersKey} already lists the controllers; remove --{ways[0]}" : $"--{string.Join(" and --", ways)} cannot be combined; use one of them");
        }

        if (!areNamed && config.HasController && ways.Length == 0)
        {
            throw new ArgumentException($"{VotersKey} is not set, so pass one of --standalone, --initial-controllers and --no-initial-controllers");
        }

        return ways is ["standalone"] ? [NodeFormat.Alone(config)]
            : ways is ["initial-controllers"] ? [.. given.Value("initial-controllers")!.Split(',').Select(Voter)]
            : [];
    }

    private static FirstVoter Voter(string text)
    {
        var (at, directory) = (text.IndexOf('@'), text.LastIndexOf(':'));
        return at > 0 && directory > at && int.TryParse(text[..at], NumberStyles.None, CultureInfo.InvariantCulture, out var node)
            && HostAndPort.TryParse(text[(at + 1)..directory], out var host) && host.Port > 0 && Uuid.TryParse(text[(directory + 1)..], out var id)
                ? new FirstVoter(node, host, id) : throw new ArgumentException($"--initial-controllers: '{text}' is not ID@HOST:PORT:DIRECTORY-ID");
    }
}
