using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Log.Directories;
using Barnabas.Messages;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary><c>barnabas tier restore</c>: rebuilds a cluster whose disks are all lost, on one stopped node. Stateless.</summary>
internal static class TierRestoreCommand
{
    // A running cluster may miss a backup or two.
    private const int LiveBackups = 3;

    public static Command CreateCommand()
    {
        var execute = AdminCommand.CreateExecuteOption();
        var force = new Option<bool>("--force") { Description = "Restore although a recent backup suggests that the cluster still runs" };
        var keepExpired = new Option<bool>("--keep-expired")
        {
            Description = "Set retention.ms=-1 on the topics that have expired records",
        };
        var history = new Option<string[]>("--history")
        {
            Description = "Select the history of the last upload up to a time (UTC), or 'latest'. Repeat it for single topics",
            HelpName = "[TOPIC=]TIME",
        };
        var backup = new Option<string>("--backup")
        {
            Description = "Use an earlier generation of the settings, schemas and offsets, or 'latest'. The plan lists them",
            HelpName = "NAME",
        };
        execute.Arity = force.Arity = keepExpired.Arity = ArgumentArity.Zero;
        var command = TierCommands.CreateOffline(
            "restore",
            "Rebuild a lost cluster from its store, in the empty directories of one node",
            retriesOutages: true,
            (config, store, arguments, parsed) =>
            {
                ValidateNode(config, arguments);
                var choices = new HistoryChoices(parsed.GetValue(history) ?? []);
                var plan = new RestorePlanner(config, store, choices, parsed.GetValue(keepExpired)).Create(
                    parsed.GetValue(backup) is not "latest" and var name ? name : null
                );
                var report = new RestoreReport(plan, config, parsed.InvocationConfiguration.Output);
                report.PrintPlan(
                    config.Text(TierSettings.PrefixKey) is [_, ..] prefix ? $"{store.Location} (prefix {prefix})" : store.Location
                );
                var obstacle = FindSecurityObstacle(plan, config)
                    ?? (parsed.GetValue(backup) is null ? FindPreviousOwner(plan, choices) : null)
                    ?? FindLongerHistory(plan, choices)
                    ?? (parsed.GetValue(force) ? null : FindSignOfLife(plan, config));
                if (!PlanOutput.Confirm(parsed, execute))
                {
                    Console.Error.Write(obstacle is null ? "" : $"warning: {obstacle}{Environment.NewLine}");
                    return;
                }

                var clusterId = obstacle is null
                    ? $"{StorageFormatter.NewId()}"
                    : throw new StartupException($"nothing was changed, because {obstacle}");
                var users = arguments.User is null
                    ? []
                    : BootstrapUser.CreateRecords(arguments.User, StartCommand.ObtainPassword(arguments, config));
                new RestoreWriter(config.WithBootstrapUsers(users), store, plan).Run(clusterId);
                report.PrintNextSteps(clusterId);
            }
        );
        foreach (var option in command.Options.Where(option => option.Name is "--user" or PasswordInput.FileOption))
        {
            option.Hidden = false;
        }

        command.Add(execute);
        command.Add(force);
        command.Add(keepExpired);
        command.Add(history);
        command.Add(backup);
        return command;
    }

    private static void ValidateNode(BrokerConfig config, StartArguments arguments)
    {
        var used = config
            .LogDirs.Append(config.MetadataLogDir)
            .FirstOrDefault(path =>
                Directory.Exists(path) && Directory.EnumerateFileSystemEntries(path).Any(entry => Path.GetFileName(entry) != "lost+found")
            );
        var problem = config switch
        {
            _ when !config.HasController || arguments.Nodes > 1 =>
                "a restore needs one node with process.roles=broker,controller; the others join it afterwards",
            _ when QuorumServers.GetVoters(config).Count > 1 =>
                "a restored cluster has a dynamic quorum; replace controller.quorum.voters with controller.quorum.bootstrap.servers",
            { NewClusterId: not null } => "a restored cluster gets a new ID; unset CLUSTER_ID",
            _ when used is not null => RestoreMarker.Describe(new FileDisk(), used)
                ?? $"{used} is not empty, and may have the last copy of some records; choose another directory",
            _ when SaslConfigReader.FindLockout(config, hasUsers: arguments.User is not null) is not null =>
                "the store has no SCRAM users, so no client could authenticate; add --user NAME",
            _ => null,
        };
        if (problem is not null)
        {
            throw new StartupException(problem);
        }

        // The store must not pass to a node that cannot start.
        TlsManager.Open(config, new IdleHost(), SystemClock.Instance, OperatorLog.None);
        SaslManager.Open(config, new IdleHost(), SystemClock.Instance, OperatorLog.None, (_, _, _, _) => { });
        DirectoryOverlapCheck.Check(new FileDisk(), [.. config.LogDirs.Append(config.MetadataLogDir).Distinct()]);
    }

    private static string? FindSecurityObstacle(RestorePlan plan, BrokerConfig config) =>
        string.IsNullOrWhiteSpace(config.Text("authorizer.class.name"))
        && plan.Records.Any(record => record.Message is AccessControlEntryRecord)
            ? "the cluster has ACLs, which this node would not enforce; set authorizer.class.name"
            : null;

    // Two owners may have given one schema ID to different schemas.
    private static string? FindPreviousOwner(RestorePlan plan, HistoryChoices choices) =>
        plan.Generations.FindLast(each =>
            each.Kind == GenerationKind.Transfer && plan.Topics.Exists(topic => choices.GetTimeMs(topic.Name) < each.TimeMs)
        )
            is { } previous
            ? "--history selects records from before a transfer of the store, which the latest schemas and offsets may not match. "
                + $"Add --backup {previous.Name} for those of the previous owner, or --backup latest"
            : null;

    // Only the operator knows whether a start on old directories was intended.
    private static string? FindLongerHistory(RestorePlan plan, HistoryChoices choices)
    {
        var options = plan
            .Partitions.Values.SelectMany(partition =>
                partition.Histories.Where(other => other.EndOffset > partition.History.EndOffset).SelectMany(other => other.Members)
            )
            .Concat(plan.Abandoned.SelectMany(partition => partition.Copies))
            .GroupBy(copy => copy.Segment.Partition.Topic, copy => copy.Origin.UploadedMs)
            .Where(topic => !choices.HasChoice(topic.Key))
            .Select(topic => $"--history={topic.Key}={RecordTime.Format(topic.Max())}")
            .ToList();
        return options is []
            ? null
            : "the plan omits longer histories or whole partitions. To accept that, add --history latest. "
                + $"To restore them instead, read the plan with {string.Join(' ', options)}";
    }

    private static string? FindSignOfLife(RestorePlan plan, BrokerConfig config) =>
        plan.IsRepeated ? "the cluster is already restored on a node that has not started; start it, or add --force to replace that restore"
        : SystemClock.Instance.WallMs - plan.LastBackupMs is var ageMs
        && ageMs < Math.Max(30_000.0, config.Long("remote.log.manager.task.interval.ms")) * BackupTask.Intervals * LiveBackups
            ? $"the last backup is only {ageMs / 1000} s old, so the cluster may still run; make sure that it does not, and add --force"
        : null;
}
