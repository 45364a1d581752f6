using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Broker.Mirroring.Synchronizing;

using Settings = Dictionary<string, string?>;
using SourceTopic = MetadataResponse.MetadataResponseTopic;

/// <summary>Creates mirror topics, and gives them the source's settings and partitions. Stateless.</summary>
internal static class TopicUpdates
{
    private const int ControllerTimeoutMs = 10_000;

    /// <summary>Creates the copy of a source topic that has these effective settings.</summary>
    public static void Create(SyncContext context, SourceTopic source, Settings settings, Action done)
    {
        var request = new CreateTopicsRequest { Topics = [Describe(context, source, settings)], TimeoutMs = ControllerTimeoutMs };
        context.Local.SendToController<CreateTopicsResponse>(request, (response, error) =>
        {
            var result = response?.Topics is [var topic] ? new ApiError(topic.ErrorCode, topic.ErrorMessage) : new ApiError(error, null);
            context.Result.IsIncomplete |= result.IsNone;
            if (result.Error != ErrorCode.TopicAlreadyExists)
            {
                context.Result.AddTopicError(source.Name!, "create", result);
            }

            done();
        });
    }

    /// <summary>Updates the copy of a source topic that has these effective settings.</summary>
    public static void Update(SyncContext context, MirrorTopic topic, SourceTopic source, Settings settings, Action done)
    {
        foreach (var destination in new[] { ScheduleSettings.TargetKey, ScheduleSettings.CheckTopicKey }.Select(settings.GetValueOrDefault))
        {
            if (destination is [_, ..] && !context.Result.SourceTopics.Contains(destination))
            {
                context.Result.AddNote(
                    "",
                    $"the schedule topic '{topic.Name}' releases its records to '{destination}', which the mirror does not select"
                );
            }
        }

        var current = context.Local.Image.Configs.GetValues(new ConfigResource(ConfigKind.Topic, topic.Name));
        if (CopiedSettings.GetChanges(context.Config, settings, current) is { Count: > 0 } changes)
        {
            context.SetConfigs(topic, changes, _ => AddPartitions(context, topic, source.Partitions.Count, done));
        }
        else if (
            CopiedTiering.GetAdditions(context.Local.Broker.Live.Broker, settings, current) is { Count: > 0 } added
            && topic.IsCurrent(context.Local.Image)
        )
        {
            // A rejection must not prevent a promotion. The mirror's status says that the topic is not tiered.
            context.Local.SetConfigs(new(ConfigKind.Topic, topic.Name), added, _ =>
                AddPartitions(context, topic, source.Partitions.Count, done)
            );
        }
        else
        {
            AddPartitions(context, topic, source.Partitions.Count, done);
        }
    }

    private static CreateTopicsRequest.CreatableTopic Describe(SyncContext context, SourceTopic source, Settings settings)
    {
        // The round may have begun before a command stored the settings and deleted the topic.
        var keptKey = MirrorKeys.GetBrokerKey(context.Config.Name, $"{MirrorKeys.TopicSettings}.{source.Name}");
        var configs = SettingList.Parse(context.Local.Image.Configs.Find(ConfigResource.ClusterDefault, keptKey) ?? "");
        configs.Remove(MirrorKeys.ReplicationFactor, out var keptFactor);
        foreach (var (key, value) in CopiedSettings.GetChanges(context.Config, settings, local: null))
        {
            configs[key] = value!;
        }

        configs[MirrorTopicSettings.NameKey] = context.Config.Name;
        configs[MirrorTopicSettings.SourceKey] = MirrorTopicSettings.FormatSource(context.Config.ClusterId!, source.TopicId);
        configs[MirrorTopicSettings.StateKey] = MirrorTopicSettings.FormatState(MirrorState.Mirroring);
        return new CreateTopicsRequest.CreatableTopic
        {
            Name = source.Name!,
            NumPartitions = source.Partitions.Count,
            ReplicationFactor = short.TryParse(keptFactor, CultureInfo.InvariantCulture, out var factor) ? factor : (short)-1,
            Configs =
            [
                .. configs.Select(config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
            ],
        };
    }

    private static void AddPartitions(SyncContext context, MirrorTopic topic, int count, Action done)
    {
        if (count <= topic.Image.Partitions.Length || !topic.IsCurrent(context.Local.Image))
        {
            done();
            return;
        }

        var request = new CreatePartitionsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic.Name,
                    Count = count,
                    Assignments = null,
                },
            ],
            TimeoutMs = ControllerTimeoutMs,
        };
        context.Local.SendToController<CreatePartitionsResponse>(request, (response, error) =>
        {
            var result = response?.Results is [var only] ? new ApiError(only.ErrorCode, only.ErrorMessage) : new ApiError(error, null);
            context.Result.IsIncomplete |= result.IsNone;
            if (result.Error != ErrorCode.InvalidPartitions)
            {
                context.Result.AddTopicError(topic.Name, "add partitions to", result);
            }

            done();
        });
    }
}
