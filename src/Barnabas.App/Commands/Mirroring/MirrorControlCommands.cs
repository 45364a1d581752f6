using System.CommandLine;
using System.Diagnostics;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror pause</c>, <c>resume</c>, <c>resync</c> and <c>delete</c>. Stateless.</summary>
internal static class MirrorControlCommands
{
    public static Command CreatePauseCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        const string Description = "Stop fetching and synchronizing. The topics stay read-only";
        return AdminCommand.Create("pause", Description, [name], async (admin, parsed, token) =>
        {
            var mirrors = new MirrorAdmin(admin);
            var mirror = await mirrors.FindAsync(parsed.GetValue(name)!, token).ConfigureAwait(false);
            await mirrors.SetAsync(mirror.Name, MirrorKeys.Paused, "true", token).ConfigureAwait(false);
            await mirrors.WaitUntilStoppedAsync(mirror.Name, token).ConfigureAwait(false);
            Console.Error.WriteLine($"paused mirror {mirror.Name}; resume it before the source's retention deletes unmirrored records");
        });
    }

    public static Command CreateResumeCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        const string Description = "Continue a paused mirror, and retry its failed topics";
        return AdminCommand.Create("resume", Description, [name], async (admin, parsed, token) =>
        {
            var mirrors = new MirrorAdmin(admin);
            var mirror = await mirrors.DescribeAsync(parsed.GetValue(name)!, token).ConfigureAwait(false);
            PlanOutput.Reject(mirror.Topics.Select(FindFailbackProblem));
            var isPromoted = mirror.Topics.Count > 0 && mirror.Topics.All(topic => topic.State == MirrorState.Promoted);
            PlanOutput.Reject(isPromoted && !mirror.Definition.IsPaused ? $"all topics are promoted; {GetDemotionAdvice(mirror)}" : null);
            var failed = mirror.Topics.Where(topic => topic.Settings.State == MirrorState.Failed).Select(topic => topic.Name).ToList();
            await mirrors.SetStateAsync(failed, MirrorState.Mirroring, _ => [], token).ConfigureAwait(false);
            await mirrors.SetAsync(mirror.Name, MirrorKeys.Paused, null, token).ConfigureAwait(false);
            Console.Error.WriteLine(
                $"resumed mirror {mirror.Name}"
                    + (failed.Count == 0 ? "" : $"; it retries {Wording.List(failed)}, which fails again if the cause persists")
            );
            if (mirror.Topics.Any(topic => topic.State == MirrorState.Promoted))
            {
                Console.Error.WriteLine($"Note: promoted topics do not follow the source; {GetDemotionAdvice(mirror)}");
            }
        });
    }

    public static Command CreateResyncCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        var execute = AdminCommand.CreateExecuteOption();
        var topic = new Argument<string>("topic") { Description = "The mirror topic" }.CompleteTopics();
        const string Description = "Delete the local copy of a topic, and mirror it again from the start";
        return AdminCommand.Create("resync", Description, [name, topic, execute], async (admin, parsed, token) =>
        {
            var mirrors = new MirrorAdmin(admin);
            var mirror = await mirrors.DescribeAsync(parsed.GetValue(name)!, token).ConfigureAwait(false);
            var copy = FindTopic(mirror, parsed.GetValue(topic)!);
            PlanOutput.Reject(FindResyncProblem(mirror, copy));
            var plan = new Table("topic", "state", "offsets to delete", "note");
            long? length = copy.IsReported ? copy.Partitions.Sum(each => each.LogEndOffset - each.LogStartOffset) : null;
            plan.Add(copy.Name, mirror.GetState(copy), length, copy.Problem);
            if (copy.State == MirrorState.Failed)
            {
                Console.Error.WriteLine(
                    $"warning: topic {copy.Name} has failed, so it may have the only copy of records that the source lacks. "
                        + $"A resync deletes them. To keep them, run 'barnabas mirror promote {mirror.Name} --topics {copy.Name} --force'"
                );
            }

            if (await AdminCommand.ConfirmAsync(admin, parsed, plan, execute, token).ConfigureAwait(false))
            {
                await ResyncAsync(admin, mirror, copy, token).ConfigureAwait(false);
                Console.Error.WriteLine($"deleted the copy of {copy.Name}; mirror {mirror.Name} copies it again");
            }
        });
    }

    public static Command CreateDeleteCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        var execute = AdminCommand.CreateExecuteOption();
        var detach = new Option<bool>("--detach")
        {
            Description =
                "Also remove the mirror keys of the topics, which ends a migration and excludes a failback. It also works after "
                + "the mirror was deleted",
        };
        const string Description = "Delete a mirror whose topics are all promoted or deleted. The topics are kept";
        return AdminCommand.Create("delete", Description, [name, detach, execute], async (admin, parsed, token) =>
        {
            var mirrors = new MirrorAdmin(admin);
            var mirror = parsed.GetValue(name)!;
            var detaches = parsed.GetValue(detach);
            var topics = (
                await mirrors.FindTopicsAsync(await admin.Topics.ListAsync(token).ConfigureAwait(false), token).ConfigureAwait(false)
            ).FindAll(topic => topic.Settings.Mirror == mirror);
            var definition =
                detaches && topics.Count > 0
                    ? (await mirrors.ListAsync(token).ConfigureAwait(false)).Find(each => each.Name == mirror)
                    : await mirrors.FindAsync(mirror, token).ConfigureAwait(false);
            PlanOutput.Reject(topics.Select(FindFailbackProblem));
            var active = topics.Where(topic => topic.State != MirrorState.Promoted).Select(topic => topic.Name).ToList();
            PlanOutput.Reject(
                active.Count == 0
                    ? null
                    : $"mirror {mirror} still has {Wording.List(active)}; promote them, or pause the mirror and delete them"
            );
            var plan = new Table("mirror", "source", detaches ? "promoted topics to detach" : "promoted topics to keep");
            plan.Add(mirror, definition?.Source, topics.Count);
            if (await AdminCommand.ConfirmAsync(admin, parsed, plan, execute, token).ConfigureAwait(false))
            {
                await DeleteAsync(admin, definition, detaches ? topics : [], token).ConfigureAwait(false);
                Console.Error.WriteLine(
                    $"deleted mirror {mirror}" + (detaches ? $", and detached {Wording.Count(topics.Count, "topic")}" : "")
                );
                if (detaches && topics.Count > 0)
                {
                    Console.Error.WriteLine(
                        "Note: Kafka and version 0.2.0 can discard the records of producers that used this cluster before the mirror. "
                            + "Before they lead these topics, restart those producers, with new transactional IDs if they have any."
                    );
                }
                else if (topics.Count > 0)
                {
                    Console.Error.WriteLine(
                        "Note: the topics keep their mirror keys for a failback. To end a migration, repeat this "
                            + "command with --detach."
                    );
                }
            }
        });
    }

    private static async Task DeleteAsync(Admin admin, MirrorDefinition? mirror, List<MirrorTopic> detached, CancellationToken token)
    {
        if (mirror is not null)
        {
            await new MirrorAdmin(admin)
                .SetAsync(mirror.Name, mirror.Keys.ToDictionary(pair => pair.Key, string? (_) => null), token)
                .ConfigureAwait(false);
        }

        if (detached is [var first, ..])
        {
            await ReserveSchemaIdsAsync(admin, first.Settings, token).ConfigureAwait(false);
        }

        // The controller removes the other keys together with the name.
        var change = new Dictionary<string, string?> { [MirrorTopicSettings.NameKey] = null };
        foreach (var topic in detached)
        {
            await admin.Configs.SetAsync(ConfigResource.Topic(topic.Name), change, token).ConfigureAwait(false);
        }
    }

    // After the detach, only this key shows the schema registry that local records may have the source's IDs.
    private static async Task ReserveSchemaIdsAsync(Admin admin, MirrorTopicSettings topic, CancellationToken token)
    {
        var value = $"{topic.SourceClusterId}/{topic.PromotedMs}";
        try
        {
            var change = new Dictionary<string, string?> { [StateTopics.ForeignSchemasKey] = value };
            await admin.Configs.SetAsync(ConfigResource.AllBrokers, change, token).ConfigureAwait(false);
        }
        catch (BarnabasException e) when (e.Error is ErrorCode.InvalidConfig or ErrorCode.ClusterAuthorizationFailed)
        {
            Console.Error.WriteLine(
                $"Note: the source's schema IDs are not reserved ({e.Error.ProtocolName()}). Before you use the schema registry here, "
                    + $"set {StateTopics.ForeignSchemasKey}={value} with 'barnabas config set broker all'."
            );
        }
    }

    private static MirrorTopic FindTopic(MirrorStatus mirror, string name) =>
        mirror.Topics.FirstOrDefault(topic => topic.Name == name)
        ?? throw new ArgumentException(
            $"mirror {mirror.Name} has no topic '{name}'"
                + (NearestName.Find(name, mirror.Topics.Select(topic => topic.Name)) is { } nearest ? $"; did you mean '{nearest}'?" : "")
        );

    private static string GetDemotionAdvice(MirrorStatus mirror) =>
        $"to undo a promotion, run 'barnabas mirror demote {mirror.Name} --from {mirror.Definition.Source} --save FILE'";

    // Such a topic may have records that are not saved yet.
    private static string? FindFailbackProblem(MirrorTopic topic) =>
        topic.Settings.State != MirrorState.Paused
            ? null
            : $"the failback of topic {topic.Name} is not complete; run 'barnabas mirror failback' or 'barnabas mirror demote' again";

    // The local topic is the only copy unless the source has one too.
    private static string? FindResyncProblem(MirrorStatus mirror, MirrorTopic topic)
    {
        if (topic.State is MirrorState.Promoting or MirrorState.Promoted)
        {
            return $"topic {topic.Name} is {mirror.GetState(topic)}, so it may have records that the source lacks; "
                + GetDemotionAdvice(mirror);
        }

        if (FindFailbackProblem(topic) is { } problem)
        {
            return problem;
        }

        if (mirror.Definition.IsPaused)
        {
            return $"the mirror is paused; run 'barnabas mirror resume {mirror.Name}' first";
        }

        if (mirror.Synchronizer is not { SourceClusterId.Length: > 0 } source)
        {
            return "the brokers have no contact with the source, so this may be the only copy; 'barnabas mirror status' shows why";
        }

        if (!source.SourceTopics.Contains(topic.Name))
        {
            return $"the source has no topic {topic.Name} that the mirror selects, so this may be the only copy; "
                + "promote it with --force, or delete it with 'barnabas topic delete'";
        }

        return null;
    }

    private static async Task ResyncAsync(Admin admin, MirrorStatus mirror, MirrorTopic copy, CancellationToken token)
    {
        var mirrors = new MirrorAdmin(admin);
        if (mirror.Synchronizer!.SourceClusterId is var clusterId && clusterId != mirror.Definition.SourceClusterId)
        {
            await mirrors.SetAsync(mirror.Name, MirrorKeys.ClusterId, clusterId, token).ConfigureAwait(false);
        }

        // The source may have lost the topic since the last synchronization.
        var start = Stopwatch.GetTimestamp();
        using var display = new WaitDisplay();
        await mirrors
            .WaitAsync(
                mirror.Name,
                status =>
                {
                    var isCurrent = status.IsSynchronizedWithin(status.GetMsSince(start));
                    if (isCurrent || status.Error is not null || status.Definition.IsPaused)
                    {
                        PlanOutput.Reject(FindResyncProblem(status, FindTopic(status, copy.Name)));
                    }

                    return isCurrent ? null : status.Error ?? "the source must confirm that it has the topic";
                },
                display.Show,
                token
            )
            .ConfigureAwait(false);

        var keptKey = KeptSettings.GetKey(copy.Name);
        var kept = await KeptSettings.ReadAsync(admin, copy.Info, token).ConfigureAwait(false);
        await mirrors.SetAsync(mirror.Name, keptKey, kept, token).ConfigureAwait(false);
        await admin.Topics.DeleteAsync(copy.Name, token).ConfigureAwait(false);
        await mirrors
            .WaitAsync(
                mirror.Name,
                status =>
                    status.Topics.Any(topic => topic.Name == copy.Name && topic.Info.Id != copy.Info.Id && topic.IsReported)
                        ? null
                        : status.Error ?? status.FindNote(copy.Name) ?? MirrorAdmin.BrokersAreWorking,
                display.Show,
                token
            )
            .ConfigureAwait(false);
        await KeptSettings.RestoreAsync(admin, copy.Name, kept, token).ConfigureAwait(false);
        await mirrors.SetAsync(mirror.Name, keptKey, null, token).ConfigureAwait(false);
    }
}
