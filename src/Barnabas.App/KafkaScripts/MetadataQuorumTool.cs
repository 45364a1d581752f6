using Barnabas.App.Commands.Cluster;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Options;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-metadata-quorum</c>: describes the controller quorum, and adds and removes voters. Stateless.</summary>
internal static class MetadataQuorumTool
{
    private const string Actions = "describe add-controller remove-controller";

    public static KafkaTool Create() =>
        new(
            "kafka-metadata-quorum",
            """
            bootstrap-server= bootstrap-controller= command-config= status replication human-readable dry-run controller-id=
            controller-directory-id= unregister
            """,
            new Dictionary<string, string>(),
            RunAsync
        )
        {
            Subcommands = Actions,
            ShortNames = new Dictionary<string, string>
            {
                ["-i"] = "--controller-id",
                ["-d"] = "--controller-directory-id",
                ["-h"] = "--help",
            },
        };

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var action = arguments.GetAction(Actions.Split(' '));
        arguments.AllowOnly(
            action,
            "bootstrap-controller "
                + action switch
                {
                    "describe" => arguments.GetAction("status", "replication") == "status" ? "status" : "replication human-readable",
                    "add-controller" => "dry-run",
                    _ => "dry-run controller-id controller-directory-id unregister",
                }
        );
        var admin = await arguments.CreateAdminAsync(token).ConfigureAwait(false);
        await using var _ = admin.ConfigureAwait(false);
        var running = action switch
        {
            "add-controller" => AddAsync(admin, arguments, output, token),
            "remove-controller" => RemoveAsync(admin, arguments, output, token),
            _ when arguments.Has("status") => PrintStatusAsync(admin, arguments.Has("bootstrap-controller"), output, token),
            _ => PrintReplicationAsync(admin, arguments.Has("human-readable"), output, token),
        };
        await running.ConfigureAwait(false);
        return 0;
    }

    private static async Task PrintStatusAsync(Admin admin, bool isController, TextWriter output, CancellationToken token)
    {
        var cluster = await (
            isController ? admin.Cluster.DescribeControllersAsync(token) : admin.Cluster.DescribeBrokersAsync(token)
        ).ConfigureAwait(false);
        var quorum = await admin.Quorum.DescribeAsync(token).ConfigureAwait(false);
        var leader = quorum.Voters.FirstOrDefault(quorum.IsLeader);
        var last = quorum.Voters.MaxBy(quorum.GetLag)!;
        string Format(QuorumNode node) =>
            $"{{\"id\": {node.Id}"
            + (node.DirectoryId == Uuid.Zero ? "" : $", \"directoryId\": \"{node.DirectoryId}\"")
            + (
                quorum.Endpoints[node.Id].Any()
                    ? $", \"endpoints\": [{string.Join(", ", quorum.Endpoints[node.Id].Select(each => $"\"{each.Url}\""))}]"
                    : ""
            )
            + "}";
        output.WriteLine($"ClusterId:              {cluster.Id}");
        output.WriteLine($"LeaderId:               {quorum.Leader ?? -1}");
        output.WriteLine($"LeaderEpoch:            {quorum.LeaderEpoch}");
        output.WriteLine($"HighWatermark:          {quorum.HighWatermark}");
        output.WriteLine($"MaxFollowerLag:         {quorum.GetLag(last)}");
        output.WriteLine(
            $"MaxFollowerLagTimeMs:   {(last == leader ? 0 : (long?)(leader?.LastCaughtUp - last.LastCaughtUp)?.TotalMilliseconds ?? -1)}"
        );
        output.WriteLine($"CurrentVoters:          [{string.Join(", ", quorum.Voters.Select(Format))}]");
        output.WriteLine($"CurrentObservers:       [{string.Join(", ", quorum.Observers.Select(Format))}]");
    }

    private static async Task PrintReplicationAsync(Admin admin, bool isRelative, TextWriter output, CancellationToken token)
    {
        var quorum = await admin.Quorum.DescribeAsync(token).ConfigureAwait(false);
        string FormatTime(DateTimeOffset? time) =>
            time is not { } known ? "-1"
            : isRelative ? $"{Math.Max((long)(DateTimeOffset.UtcNow - known).TotalMilliseconds, 0)} ms ago"
            : $"{known.ToUnixTimeMilliseconds()}";
        List<string[]> rows =
        [
            ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"],
            .. quorum
                .Voters.OrderBy(voter => !quorum.IsLeader(voter))
                .Concat(quorum.Observers)
                .Select(
                    string[] (node) =>
                        [
                            $"{node.Id}",
                            $"{node.DirectoryId}",
                            $"{node.LogEnd}",
                            $"{quorum.GetLag(node)}",
                            FormatTime(node.LastFetched),
                            FormatTime(node.LastCaughtUp),
                            quorum.IsLeader(node) ? "Leader"
                            : quorum.Voters.Contains(node) ? "Follower"
                            : "Observer",
                        ]
                ),
        ];
        rows.ForEach(row =>
            output.WriteLine(string.Concat(row.Select((cell, i) => cell.PadRight(rows.Max(each => each[i].Length)) + "\t")))
        );
    }

    private static async Task AddAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var path = arguments.GetValue("command-config")
            ?? throw new ArgumentException("add-controller needs --command-config with the configuration file of the new controller");
        var config = PropertiesFile.Read(path).ToLookup(entry => entry.Key, entry => entry.Value.Trim());
        string[] GetList(string key) =>
            (config[key].LastOrDefault() ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        string[] Require(params string[] keys) =>
            keys.Select(GetList).FirstOrDefault(list => list.Length > 0)
            ?? throw new ArgumentException($"{path} has no {string.Join(" or ", keys)}; pass the configuration file of the new controller");
        var id = Require("process.roles").Contains("controller")
            ? NodeIds.Parse(Require("node.id")[0])
            : throw new ArgumentException($"{path}: process.roles does not contain 'controller'");
        var meta = Path.Join(Require("metadata.log.dir", "log.dirs")[0], "meta.properties");
        var directory = ParseDirectoryId(PropertiesFile.Read(meta).FindLast(entry => entry.Key == "directory.id").Value ?? "", meta);
        var listeners = GetList("listeners").Concat(GetList("advertised.listeners")).Select(QuorumCommands.ParseEndpoint).ToList();
        var endpoints = Array.ConvertAll(Require("controller.listener.names"), name =>
            listeners.FindLast(listener => listener.Listener.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new ArgumentException($"{path} has no listener {name}")
        );
        await (arguments.Has("dry-run") ? Task.CompletedTask : admin.Quorum.AddVoterAsync(id, directory, endpoints, token)).ConfigureAwait(
            false
        );
        output.WriteLine(
            $"{(arguments.Has("dry-run") ? "DRY RUN of adding" : "Added")} controller {id} with directory id {directory} and "
                + $"endpoints: {string.Join(", ", endpoints.Select(endpoint => endpoint.Url))}"
        );
    }

    private static async Task RemoveAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var id = NodeIds.Parse(arguments.GetRequired("controller-id"));
        var isDryRun = arguments.Has("dry-run");
        var directory = ParseDirectoryId(arguments.GetRequired("controller-directory-id"), "--controller-directory-id");
        await (isDryRun ? Task.CompletedTask : admin.Quorum.RemoveVoterAsync(id, directory, token)).ConfigureAwait(false);
        output.WriteLine($"{(isDryRun ? "DRY RUN of removing" : "Removed")} KRaft controller {id} with directory id {directory}");
        if (arguments.Has("unregister"))
        {
            await (isDryRun ? Task.CompletedTask : admin.Quorum.UnregisterControllerAsync(id, token)).ConfigureAwait(false);
            output.WriteLine($"{(isDryRun ? "DRY RUN of unregistering" : "Unregistered")} KRaft controller {id}");
        }
    }

    private static Uuid ParseDirectoryId(string text, string origin) =>
        Uuid.TryParse(text, out var id)
            ? id
            : throw new ArgumentException($"{origin}: '{text}' is not a directory ID; 'describe --replication' lists them");
}
