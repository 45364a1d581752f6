using System.Globalization;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Schedules;
using Barnabas.Operations.Security;
using Barnabas.Operations.Text;
using Barnabas.Operations.Topics;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Plans the changes to topics and schedule topics. Owned by one command.</summary>
internal sealed class TopicPlanner(
    Admin admin,
    Plan plan,
    IReadOnlyList<DeclaredTopic> topics,
    IReadOnlyList<string>? ownedPrefixes,
    CancellationToken cancellationToken
)
{
    private readonly Dictionary<string, DeclaredTopic> _declared = topics.ToDictionary(topic => topic.Name);
    private readonly ConcurrentChanges _concurrent = new(admin, cancellationToken);
    private Dictionary<string, ExistingTopic> _existing = [];

    public async Task PlanAsync()
    {
        if (plan.Prunes(Sections.Topics) || plan.Prunes(Sections.Schedules))
        {
            _existing = await ClusterReader.ReadAllTopicsAsync(admin, needsConnectorState: true, cancellationToken).ConfigureAwait(false);
            await PlanDeletionsAsync().ConfigureAwait(false);
        }
        else if (topics.Count > 0)
        {
            await ReadDeclaredAsync().ConfigureAwait(false);
        }

        foreach (var topic in plan.AllowsDrift ? topics : [])
        {
            AcceptDrift(topic);
        }

        foreach (var topic in topics)
        {
            plan.Problems.Collect(() => PlanTopic(_declared[topic.Name]));
        }
    }

    private static string GetKind(string? target) => target is null ? "topic" : "schedule";

    private static Phase GetPhase(DeclaredTopic topic) => topic.Target is null ? Phase.Topics : Phase.Schedules;

    private static string FormatCount(int? count) => count?.ToString(CultureInfo.InvariantCulture) ?? "default";

    private static IEnumerable<string> GetDestinations(IReadOnlyDictionary<string, string> config) =>
        TopicRules.DestinationKeys.Select(config.GetValueOrDefault).OfType<string>();

    private async Task ReadDeclaredAsync()
    {
        var named = topics
            .SelectMany(topic => GetDestinations(topic.Config).Prepend(topic.Name), (topic, name) => (topic.Line, Name: name))
            .ToList();
        (_existing, var denied) = await ClusterReader
            .ReadTopicsAsync(admin, named.Select(topic => topic.Name), cancellationToken)
            .ConfigureAwait(false);
        foreach (var (line, name) in named.Where(topic => denied.Contains(topic.Name)))
        {
            plan.Problems.Add(line, ClusterReader.DescribeDenial(name));
        }

        plan.Problems.ThrowIfAny();
    }

    // The entry gets the existing counts, because the schedules of a topic follow them.
    private void AcceptDrift(DeclaredTopic topic)
    {
        if (_existing.GetValueOrDefault(topic.Name) is { IsMirrored: false } existing && FindDrift(topic, existing) is { } drift)
        {
            plan.Warn(topic.Line, $"{topic.Name} {drift}");
            _declared[topic.Name] = topic with { Partitions = Grows(topic.Name) ? topic.Partitions : null, ReplicationFactor = null };
        }
    }

    private void PlanTopic(DeclaredTopic topic)
    {
        var existing = _existing.GetValueOrDefault(topic.Name);
        if (existing is { IsMirrored: true })
        {
            plan.Warn(topic.Line, $"{topic.Name} is skipped, because it follows the source of its mirror until it is promoted");
            return;
        }

        if (topic.Target is { } target)
        {
            CheckSchedule(topic, target, existing);
        }

        if (existing is null)
        {
            PlanCreation(topic);
            return;
        }

        if (FindImpossibleChange(topic, existing) is { } problem)
        {
            throw new DeclarationException(topic.Line, $"{topic.Name} {problem}");
        }

        PlanConfig(topic, existing);
        PlanPartitions(topic, existing);
    }

    private static string? FindImpossibleChange(DeclaredTopic topic, ExistingTopic existing) =>
        (existing.Target, topic.Target) switch
        {
            (not null, null) => $"is a schedule topic; move its entry to {Sections.Schedules}",
            (null, not null) => "is an ordinary topic; choose another name, or convert it with 'barnabas schedule create'",
            var (current, wanted) when current != wanted =>
                $"has the target {current}; to redirect its waiting records, set {ScheduleSettings.TargetKey} with 'barnabas topic alter'",
            _ => FindDrift(topic, existing),
        };

    private static string? FindDrift(DeclaredTopic topic, ExistingTopic existing) =>
        topic switch
        {
            _ when topic.Partitions < existing.Partitions => $"has {existing.Partitions} partitions, and partitions cannot be removed",
            _ when topic.ReplicationFactor is { } factor && factor != existing.ReplicationFactor =>
                $"has the replication factor {existing.ReplicationFactor}; a change moves data, so first run "
                    + $"'{new ShellCommand("cluster reassign", topic.Name).With("--replication-factor", factor)}'",
            _ => null,
        };

    private void CheckSchedule(DeclaredTopic topic, string target, ExistingTopic? existing)
    {
        foreach (var key in TopicRules.DestinationKeys.Where(topic.Config.ContainsKey))
        {
            var name = topic.Config[key];
            var isTopic = _declared.TryGetValue(name, out var declared) ? declared.Target is null : _existing.ContainsKey(name);
            if (!isTopic && name != existing?.Config.GetValueOrDefault(key))
            {
                throw new DeclarationException(
                    topic.ConfigLines[key],
                    $"there is no ordinary topic {name}; declare it in {Sections.Topics}"
                );
            }
        }

        // The controller adds partitions to a target and its schedule topics together.
        var partitions = FindPartitions(target);
        var exceedsTarget = topic.Partitions > partitions && topic.Partitions != existing?.Partitions;
        if (exceedsTarget || (existing is not null && Grows(target) && topic.Partitions < partitions))
        {
            throw new DeclarationException(
                topic.Line,
                $"{topic.Name} must follow the {partitions} partitions of {target}; remove 'partitions'"
            );
        }
    }

    private int? FindPartitions(string name) =>
        _declared.GetValueOrDefault(name)?.Partitions ?? _existing.GetValueOrDefault(name)?.Partitions;

    private bool Grows(string name) => _declared.GetValueOrDefault(name)?.Partitions > _existing.GetValueOrDefault(name)?.Partitions;

    private bool IsNew(string name) => _declared.ContainsKey(name) && !_existing.ContainsKey(name);

    /// <summary>Returns the override that a topic will have after the plan, or null.</summary>
    private string? FindOverride(string name, string key) =>
        _declared.TryGetValue(name, out var topic) && (topic.Config.ContainsKey(key) || plan.Prunes(Plan.Configs))
            ? topic.Config.GetValueOrDefault(key)
            : _existing.GetValueOrDefault(name)?.Config.GetValueOrDefault(key);

    /// <summary>Returns the overrides that make a schedule topic as durable as its target.</summary>
    private IEnumerable<KeyValuePair<string, string>> GetInherited(DeclaredTopic topic) =>
        from key in topic.Target is null ? [] : TargetComparison.DurabilityKeys.Except(topic.Config.Keys)
        let value = FindOverride(topic.Target!, key)
        where value is not null
        select KeyValuePair.Create(key, value);

    private NewTopic ToNewTopic(DeclaredTopic topic)
    {
        var model = topic.Target ?? topic.Name;
        var factor = _declared.GetValueOrDefault(model)?.ReplicationFactor ?? _existing.GetValueOrDefault(model)?.ReplicationFactor;
        return new(topic.Name, topic.Partitions ?? FindPartitions(model), topic.ReplicationFactor ?? factor)
        {
            Configs = topic.Config.Concat(GetInherited(topic)).ToDictionary(),
        };
    }

    private void PlanCreation(DeclaredTopic topic)
    {
        var created = ToNewTopic(topic);
        var row = new Change(Change.Create, GetKind(topic.Target), topic.Name);
        Change[] changes =
        [
            row with
            {
                Setting = "partitions",
                To = FormatCount(created.Partitions),
            },
            row with
            {
                Setting = "replicationFactor",
                To = FormatCount(created.ReplicationFactor),
            },
            .. created.Configs.Select(pair => row with { Setting = pair.Key, To = pair.Value }),
        ];

        // During the validation, the target lacks its new partitions, and new destinations exist only within the same request.
        var validated = topic.Target is { } target && Grows(target) ? created with { Partitions = 1 } : created;
        var destinations = GetDestinations(topic.Config).Distinct().Where(IsNew).Select(name => ToNewTopic(_declared[name]));
        var creation = TopicCreationPlan.Create(created);
        plan.Add(
            new(GetPhase(topic), topic.Line, changes, () => creation.ExecuteAsync(admin, cancellationToken))
            {
                ValidateAsync = () => admin.Topics.ValidateAsync(validated, cancellationToken, destinations),
                IsDoneAsync = error => _concurrent.IsCreatedAsync(error, created),
                KeyLines = topic.ConfigLines,
            }
        );
    }

    private void PlanConfig(DeclaredTopic topic, ExistingTopic existing)
    {
        var values = topic
            .Config.Where(pair => !TopicRules.AreEqual(pair.Key, pair.Value, existing.Config.GetValueOrDefault(pair.Key)))
            .ToDictionary(pair => pair.Key, string? (pair) => pair.Value);
        var kept = topic.Config.Concat(GetInherited(topic)).Select(pair => pair.Key);
        var undeclared = existing.OwnConfig.Select(pair => pair.Key).Except(kept).ToList();
        if (plan.Prunes(Plan.Configs))
        {
            undeclared.ForEach(key => values[key] = null);
        }
        else if (undeclared.Count > 0)
        {
            plan.Warn(
                topic.Line,
                $"{topic.Name} keeps its undeclared {Wording.List(undeclared)}; --prune {Plan.Configs} removes such keys"
            );
        }

        var config = new ConfigPlan(ConfigResource.Topic(topic.Name), values);
        var changes = values.Select(pair =>
            Change.ForSetting(GetKind(topic.Target), topic.Name, pair.Key, existing.Config.GetValueOrDefault(pair.Key), pair.Value)
        );

        // The controller would reject a check topic that the plan has yet to create.
        var validated = values.Where(pair => pair is not (ScheduleSettings.CheckTopicKey, { } name) || !IsNew(name)).ToDictionary();
        plan.Add(
            new(GetPhase(topic), topic.Line, [.. changes], () => config.ExecuteAsync(admin, cancellationToken))
            {
                ValidateAsync = () => new ConfigPlan(config.Resource, validated).ValidateAsync(admin, cancellationToken),
                KeyLines = topic.ConfigLines,
            }
        );
    }

    private void PlanPartitions(DeclaredTopic topic, ExistingTopic existing)
    {
        if (topic.Partitions is not { } count || !Grows(topic.Name) || (topic.Target is { } target && Grows(target)))
        {
            return;
        }

        var changes = _existing
            .Values.Where(schedule => schedule.Target == topic.Name && schedule.Partitions < count)
            .Prepend(existing)
            .Select(grown => Change.ForSetting(GetKind(grown.Target), grown.Name, "partitions", $"{grown.Partitions}", $"{count}"));
        var growth = new TopicGrowthPlan(existing.Info, count);
        plan.Add(
            new(Phase.Partitions, topic.Line, [.. changes], () => growth.ExecuteAsync(admin, cancellationToken))
            {
                ValidateAsync = () => growth.ValidateAsync(admin, cancellationToken),
                IsDoneAsync = error => _concurrent.HasGrownAsync(error, topic.Name, count),
            }
        );
    }

    private async Task PlanDeletionsAsync()
    {
        static bool IsAlwaysKept(ExistingTopic topic) => topic.IsMirrored || topic.HoldsDeadLetters || TopicRules.LooksInternal(topic.Name);
        var pruned = _existing
            .Values.Where(topic =>
                !_declared.ContainsKey(topic.Name)
                && plan.Prunes(topic.Target is null ? Sections.Topics : Sections.Schedules)
                && ownedPrefixes?.Any(prefix => topic.Name.StartsWith(prefix, StringComparison.Ordinal)) != false
            )
            .ToList();
        var candidates = pruned.Where(topic => !IsAlwaysKept(topic)).Select(topic => topic.Info);
        var written = await ConnectorTopics.ReadAsync(admin, candidates, cancellationToken).ConfigureAwait(false);
        var undeclared = pruned.ToLookup(topic => IsAlwaysKept(topic) || written.Contains(topic.Name));
        if (undeclared[true].Select(topic => topic.Name).ToList() is [_, ..] kept)
        {
            plan.Warn(Problems.NoLine, $"--prune keeps the topics of mirrors, captures, dead letters and state: {Wording.List(kept)}");
        }

        var deleted = undeclared[false].ToDictionary(topic => topic.Name);
        if (ownedPrefixes is null && deleted.Count > 0)
        {
            plan.Warn(
                Problems.NoLine,
                $"--prune cannot recognize the state of every program; limit it with {ResourceFile.OwnedPrefixesKey} in the file"
            );
        }

        plan.CheckPruning(
            Sections.Topics,
            topics.Count(topic => topic.Target is null),
            deleted.Values.Count(topic => topic.Target is null)
        );
        plan.CheckPruning(
            Sections.Schedules,
            topics.Count(topic => topic.Target is not null),
            deleted.Values.Count(topic => topic.Target is not null)
        );
        foreach (var schedule in _existing.Keys.Union(_declared.Keys).Except(deleted.Keys))
        {
            foreach (
                var name in TopicRules
                    .DestinationKeys.Select(key => FindOverride(schedule, key))
                    .OfType<string>()
                    .Where(deleted.ContainsKey)
            )
            {
                var line = _declared.GetValueOrDefault(schedule)?.Line ?? Problems.NoLine;
                plan.Problems.Add(line, $"--prune would delete {name}, to which the schedule {schedule} writes; declare that topic");
            }
        }

        var permissions = await AuthorizedOperations.ForTopicsAsync(admin, deleted.Keys, cancellationToken).ConfigureAwait(false);
        foreach (var (name, topic) in deleted)
        {
            if (permissions[name].Denies(AclOperation.Delete))
            {
                plan.Problems.Add(Problems.NoLine, $"this principal needs Delete on topic:{name}");
            }

            var phase = topic.Target is null ? Phase.Deletions : Phase.ScheduleDeletions;
            var change = new Change(Change.Delete, GetKind(topic.Target), name, "id", $"{topic.Info.Id}");
            var deletion = new TopicDeletionPlan([topic.Info]);
            plan.Add(
                new(phase, Problems.NoLine, [change], () => deletion.ExecuteByIdAsync(admin, cancellationToken))
                {
                    IsDoneAsync = ConcurrentChanges.IsDeletedAsync,
                }
            );
        }
    }
}
