using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Text;
using Barnabas.Operations.Topics;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas topic</c>: creates, shows, changes and deletes topics. Stateless.</summary>
internal static class TopicCommands
{
    public static Command CreateCommand() =>
        new("topic", "Manage topics") { Create(), List(), Describe(), Alter(), AddPartitions(), Trim(), Purge(), Delete() };

    /// <summary>Returns the output of <c>topic list</c>.</summary>
    public static async Task<Table> ListAsync(Admin admin, bool includesInternal, Action<string>? warn, CancellationToken token)
    {
        var table = new Table("topic", "partitions", "replicas", "without leader", "not in sync");
        var topics = await admin.Topics.ListAsync(token).ConfigureAwait(false);
        var isStale = topics.Count > 0 && await IsStaleAsync(admin, warn, token).ConfigureAwait(false);
        foreach (var topic in isStale ? topics : await admin.Replicas.MarkAddingAsync(topics, token).ConfigureAwait(false))
        {
            if (!topic.IsInternal || includesInternal)
            {
                table.Add(
                    topic.Name,
                    topic.Partitions.Count,
                    topic.Partitions.Max(partition => (int?)partition.ReplicationFactor),
                    isStale ? Table.Unknown : topic.Partitions.Count(partition => partition.Leader is null),
                    isStale ? Table.Unknown : topic.Partitions.Count(partition => partition.IsUnderReplicated)
                );
            }
        }

        return table;
    }

    /// <summary>Returns the partitions in the output of <c>topic describe</c>.</summary>
    public static async Task<Table> DescribeAsync(Admin admin, List<TopicInfo> topics, Action<string>? warn, CancellationToken token)
    {
        // Without a controller, a leader may be down, and the request for its offsets would then time out.
        var isStale = await IsStaleAsync(admin, warn, token).ConfigureAwait(false);
        var missing = isStale ? Table.Unknown : null;
        TopicPartition[] withLeader = isStale ? [] : [.. topics.SelectMany(topic => topic.GetPartitionsWithLeader())];
        var starts = await admin.Topics.GetBeginningOffsetsAsync(withLeader, token).ConfigureAwait(false);
        var ends = await admin.Topics.GetEndOffsetsAsync(withLeader, token).ConfigureAwait(false);

        // The topic column is omitted if there is only one topic.
        var skipped = topics.Count > 1 ? 0 : 1;
        var table = new Table(new[] { "topic", "partition", "leader", "replicas", "in sync", "start", "end" }[skipped..]);
        foreach (var (topic, partition) in topics.SelectMany(topic => topic.Partitions, (topic, partition) => (topic.Name, partition)))
        {
            var topicPartition = new TopicPartition(topic, partition.Partition);
            object?[] row =
            [
                topic,
                partition.Partition,
                missing ?? partition.Leader,
                partition.Replicas,
                missing ?? partition.Isr,
                starts.TryGetValue(topicPartition, out var start) ? start : missing,
                ends.TryGetValue(topicPartition, out var end) ? end : missing,
            ];
            table.Add(row[skipped..]);
        }

        return table;
    }

    private static async Task<bool> IsStaleAsync(Admin admin, Action<string>? warn, CancellationToken cancellationToken)
    {
        var isStale = await QuorumDiagnosis.LacksControllerAsync(admin, cancellationToken).ConfigureAwait(false);
        if (isStale)
        {
            warn?.Invoke(QuorumDiagnosis.NoController);
        }

        return isStale;
    }

    private static Argument<string[]> CreateTopicsArgument() =>
        new("topic") { Description = "One or more topics", Arity = ArgumentArity.OneOrMore };

    private static Option<string[]> CreateConfigOption() =>
        new("--config", "-c")
        {
            Description = "A topic configuration key, such as retention.ms=3600000; repeatable",
            HelpName = "KEY=VALUE",
        };

    private static Dictionary<string, string> ParseConfigs(string[]? settings) =>
        (settings ?? [])
            .Select(AdminCommand.ParseSetting)
            .GroupBy(pair => pair.Key)
            .ToDictionary(duplicates => duplicates.Key, duplicates => duplicates.Last().Value);

    private static Command Create()
    {
        var names = CreateTopicsArgument();
        var configs = CreateConfigOption();
        var partitions = AdminCommand.CreatePartitionsOption();
        var replicas = AdminCommand.CreateReplicasOption();
        var ifNotExists = new Option<bool>("--if-not-exists") { Description = "Leave an existing topic unchanged, and succeed" };
        Symbol[] symbols = [names, partitions, replicas, configs, ifNotExists];
        return AdminCommand.Create("create", "Create topics", symbols, async (admin, parsed, token) =>
        {
            var settings = ParseConfigs(parsed.GetValue(configs));
            var topics = parsed
                .GetValue(names)!
                .Distinct()
                .Select(name => new NewTopic(name, parsed.GetValue(partitions), parsed.GetValue(replicas)) { Configs = settings })
                .ToList();
            var plan = await TopicCreationPlan.CreateAsync(admin, topics, token).ConfigureAwait(false);
            IReadOnlyList<AdminFailure> failures = [];
            try
            {
                await plan.ExecuteAsync(admin, token).ConfigureAwait(false);
            }
            catch (AdminException exception) when (exception.Failures.All(failure => topics.Exists(topic => topic.Name == failure.Item)))
            {
                failures = exception.Failures;
            }

            var errors = failures.Where(failure => failure.Error != ErrorCode.TopicAlreadyExists || !parsed.GetValue(ifNotExists)).ToList();
            foreach (var topic in topics.Where(topic => !errors.Exists(error => error.Item == topic.Name)))
            {
                var outcome = failures.Any(item => item.Item == topic.Name) ? "already exists" : "created";
                Console.Error.WriteLine($"topic {topic.Name} {outcome}");
            }

            if (errors.Count > 0)
            {
                throw new AdminException(errors);
            }
        });
    }

    private static Command List()
    {
        var all = new Option<bool>("--internal") { Description = "Include internal topics" };
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create("list", "List the topics", [all, format], async (admin, parsed, token) =>
        {
            var table = await ListAsync(admin, parsed.GetValue(all), text => ErrorOutput.Report(text), token).ConfigureAwait(false);
            AdminCommand.Print(table, parsed.GetValue(format));
        });
    }

    private static Command Describe()
    {
        var names = CreateTopicsArgument().CompleteTopics();
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "describe",
            "Show the partitions and configuration of topics",
            [names, format],
            async (admin, parsed, token) =>
            {
                var topics = await TopicLookup.FindAllAsync(admin, parsed.GetValue(names)!, token).ConfigureAwait(false);
                var table = await DescribeAsync(admin, topics, text => ErrorOutput.Report(text), token).ConfigureAwait(false);
                AdminCommand.Print(table, parsed.GetValue(format));
                if (parsed.GetValue(format) is null or "table")
                {
                    await PrintSettingsAsync(admin, topics, token).ConfigureAwait(false);
                }
            }
        );
    }

    private static async Task PrintSettingsAsync(Admin admin, List<TopicInfo> topics, CancellationToken cancellationToken)
    {
        var table = new Table("topic", "setting", "value");
        var isEmpty = true;
        var configs = await admin
            .Configs.TryDescribeAsync(ConfigKind.Topic, topics.Select(topic => topic.Name), cancellationToken)
            .ConfigureAwait(false);
        foreach (var topic in topics)
        {
            if (configs[topic.Name].Error == ErrorCode.TopicAuthorizationFailed)
            {
                ErrorOutput.Report($"the configuration is not shown, because that needs DescribeConfigs on topic:{topic.Name}");
                continue;
            }

            foreach (var setting in configs[topic.Name].GetValue().Where(setting => setting.Source == ConfigSource.Topic))
            {
                table.Add(topic.Name, setting.Name, setting.Value);
                isEmpty = false;
            }
        }

        if (!isEmpty)
        {
            Console.Out.WriteLine();
            AdminCommand.Print(table, null);
        }
    }

    private static Command Alter()
    {
        var names = CreateTopicsArgument().CompleteTopics();
        var configs = CreateConfigOption();
        var partitions = new Option<int?>("--partitions", "-p") { Description = "The new total number of partitions" }.AtLeast(1);
        var replicas = AdminCommand.CreateReplicasOption();
        replicas.Hidden = true;
        var allowInternal = AdminCommand.CreateAllowInternalOption();
        Symbol[] symbols = [names, partitions, configs, replicas, allowInternal];
        return AdminCommand.Create(
            "alter",
            "Change the partition count or configuration of topics",
            symbols,
            async (admin, parsed, token) =>
            {
                var changes = ParseConfigs(parsed.GetValue(configs)).ToDictionary(pair => pair.Key, string? (pair) => pair.Value);
                if (parsed.GetValue(replicas) is { } factor)
                {
                    var reassign = new ShellCommand("cluster reassign", parsed.GetValue(names)!)
                        .With("--replication-factor", factor)
                        .Format(ConnectionOptions.Shared.GetWords(parsed));
                    throw new ArgumentException($"a new replication factor moves data, so it needs a plan: run '{reassign}'");
                }

                if (changes.Count == 0 && !parsed.Has(partitions))
                {
                    throw new ArgumentException("alter needs --partitions or --config");
                }

                var topics = await TopicLookup.FindAllAsync(admin, parsed.GetValue(names)!, token).ConfigureAwait(false);
                if (topics.Find(topic => topic.Partitions.Count > parsed.GetValue(partitions)) is { } larger)
                {
                    throw new ArgumentException(
                        $"{larger.Name} has {larger.Partitions.Count} partitions, and partitions cannot be removed"
                    );
                }

                var allowsInternal = parsed.GetValue(allowInternal);
                var configPlans =
                    changes.Count > 0
                        ? topics.ConvertAll(topic => new ConfigPlan(ConfigResource.Topic(topic.Name), changes, allowsInternal))
                        : [];
                var growthPlans = parsed.GetValue(partitions) is { } count
                    ? topics.ConvertAll(topic => new TopicGrowthPlan(topic, count, allowsInternal))
                    : [];

                // The configuration is changed first, because the cluster may reject it, and adding partitions cannot be undone.
                foreach (var plan in configPlans)
                {
                    await ConfigCommands.ExecuteAsync(admin, plan, token).ConfigureAwait(false);
                }

                await ExecuteAsync(admin, growthPlans, token).ConfigureAwait(false);
            }
        );
    }

    private static Command AddPartitions()
    {
        var names = CreateTopicsArgument().CompleteTopics();
        var count = new Option<int?>("--num", "-n") { Description = "The number of partitions to add", Required = true }.AtLeast(
            1,
            1_000_000
        );
        var allowInternal = AdminCommand.CreateAllowInternalOption();
        Symbol[] symbols = [names, count, allowInternal];
        return AdminCommand.Create("add-partitions", "Add partitions to topics", symbols, async (admin, parsed, token) =>
        {
            var topics = await TopicLookup.FindAllAsync(admin, parsed.GetValue(names)!, token).ConfigureAwait(false);
            var added = parsed.GetValue(count)!.Value;
            var plans = topics.ConvertAll(topic => new TopicGrowthPlan(
                topic,
                topic.Partitions.Count + added,
                parsed.GetValue(allowInternal)
            ));
            await ExecuteAsync(admin, plans, token).ConfigureAwait(false);
        });
    }

    private static async Task ExecuteAsync(Admin admin, List<TopicGrowthPlan> plans, CancellationToken cancellationToken)
    {
        foreach (var plan in plans)
        {
            if (plan.IsEmpty)
            {
                Console.Error.WriteLine($"topic {plan.Topic.Name} already has {plan.Count} partitions");
                continue;
            }

            PlanOutput.Warn(plan.Warnings);
            await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
            Console.Error.WriteLine($"topic {plan.Topic.Name} now has {plan.Count} partitions; a key may now map to a different partition");
        }
    }

    private static Command Trim()
    {
        var before = AdminCommand.CreatePositionOption("--before", "Delete the records before this position");
        before.Required = true;
        return DeleteRecords("trim", "Delete the oldest records of topics", before);
    }

    private static Command Purge() => DeleteRecords("purge", "Delete all records of topics, and keep the topics", null);

    private static Command DeleteRecords(string name, string description, Option<string?>? before)
    {
        var names = CreateTopicsArgument().CompleteTopics();
        var execute = AdminCommand.CreateExecuteOption();
        var partition = new Option<int?>("--partition", "-p") { Description = "Only this partition" }.AtLeast(0);
        Symbol?[] symbols = [names, before, partition, execute];
        return AdminCommand.Create(name, description, symbols.OfType<Symbol>(), async (admin, parsed, token) =>
        {
            var position = RecordPosition.Parse("--before", before is null ? "end" : parsed.GetValue(before)!, rejectsOffsetAfterEnd: true);
            var topics = await TopicLookup.FindAllAsync(admin, parsed.GetValue(names)!, token).ConfigureAwait(false);
            var partitions = TopicLookup.SelectPartitions(topics, parsed.GetValue(partition));
            var plan = await RecordDeletionPlan
                .CreateAsync(
                    admin,
                    [.. topics.Select(topic => topic.Name)],
                    async () => await AdminCommand.ReadPositionAsync(admin, parsed, position, partitions, token).ConfigureAwait(false),
                    token
                )
                .ConfigureAwait(false);
            PlanOutput.Warn(plan.Warnings);
            var table = new Table("topic", "partition", "start", "new start");
            Array.ForEach(partitions, item => table.Add(item.Topic, item.Partition, plan.Logs[item].Start, plan.Offsets[item]));
            if (await AdminCommand.ConfirmAsync(admin, parsed, table, execute, token).ConfigureAwait(false))
            {
                await plan.ExecuteAsync(admin, token).ConfigureAwait(false);
                Console.Error.WriteLine("records deleted");
            }
        });
    }

    private static Command Delete()
    {
        var names = CreateTopicsArgument().CompleteTopics();
        var execute = AdminCommand.CreateExecuteOption();
        var ifExists = new Option<bool>("--if-exists") { Description = "Skip topics that do not exist" };
        var allowInternal = AdminCommand.CreateAllowInternalOption();
        return AdminCommand.Create(
            "delete",
            "Delete topics and all their records",
            [names, ifExists, allowInternal, execute],
            async (admin, parsed, token) =>
            {
                var topics = await TopicLookup
                    .FindAllAsync(admin, parsed.GetValue(names)!, token, parsed.GetValue(ifExists))
                    .ConfigureAwait(false);
                var plan = new TopicDeletionPlan(topics, parsed.GetValue(allowInternal));
                PlanOutput.Warn(plan.Warnings);
                var table = new Table("topic", "partitions", "records");
                var counts = await plan.CountRecordsAsync(admin, Console.Error.WriteLine, token).ConfigureAwait(false);
                foreach (var (topic, count) in topics.Zip(counts))
                {
                    table.Add(topic.Name, topic.Partitions.Count, (object?)count ?? "unknown");
                }

                if (topics.Count == 0)
                {
                    Console.Error.WriteLine("none of the topics exists");
                }
                else if (await AdminCommand.ConfirmAsync(admin, parsed, table, execute, token).ConfigureAwait(false))
                {
                    await plan.ExecuteAsync(admin, token).ConfigureAwait(false);
                    Console.Error.WriteLine("deleted");
                }
            }
        );
    }
}
