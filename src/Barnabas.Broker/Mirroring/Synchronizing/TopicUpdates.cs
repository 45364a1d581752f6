using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Loops;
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
    public static async Procedure CreateAsync(SyncContext context, SourceTopic source, Settings settings)
    {
        var request = new CreateTopicsRequest { Topics = [Describe(context, source, settings)], TimeoutMs = ControllerTimeoutMs };
        var (response, error) = await context.Local.SendToControllerAsync<CreateTopicsResponse>(request);
        var result = response?.Topics is [var topic] ? new ApiError(topic.ErrorCode, topic.ErrorMessage) : new ApiError(error, null);
        context.Result.IsIncomplete |= result.IsNone;
        if (result.Error != ErrorCode.TopicAlreadyExists)
        {
            context.Result.AddTopicError(source.Name!, "create", result);
        }
    }

    /// <summary>Updates the copy of a source topic that has these effective settings.</summary>
    public static async Procedure UpdateAsync(SyncContext context, MirrorTopic topic, SourceTopic source, Settings settings)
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
            await context.SetConfigsAsync(topic, changes);
        }
        else if (
            CopiedTiering.GetAdditions(context.Local.Broker.Live.Broker, settings, current) is { Count: > 0 } added
            && topic.IsCurrent(context.Local.Image)
        )
        {
            // A rejection must not prevent a promotion. The mirror's status says that the topic is not tiered.
            await context.Local.SetConfigsAsync(new(ConfigKind.Topic, topic.Name), added);
        }

        if (source.Partitions.Count > topic.Image.Partitions.Length && topic.IsCurrent(context.Local.Image))
        {
            await AddPartitionsAsync(context, topic, source.Partitions.Count);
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

    private static async Procedure AddPartitionsAsync(SyncContext context, MirrorTopic topic, int count)
    {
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
        var (response, error) = await context.Local.SendToControllerAsync<CreatePartitionsResponse>(request);
        var result = response?.Results is [var only] ? new ApiError(only.ErrorCode, only.ErrorMessage) : new ApiError(error, null);
        context.Result.IsIncomplete |= result.IsNone;
        if (result.Error != ErrorCode.InvalidPartitions)
        {
            context.Result.AddTopicError(topic.Name, "add partitions to", result);
        }
    }
}
