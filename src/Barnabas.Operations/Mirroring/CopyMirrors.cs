using System.Text.Json;
using System.Text.Json.Serialization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Reading;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>The mirrors in copy mode that write to a cluster. Immutable.</summary>
/// <param name="Reports">The mirrors whose status could be read, sorted by name.</param>
/// <param name="Unreadable">The names of the others, each with the reason.</param>
internal sealed record CopyMirrors(IReadOnlyList<CopyReport> Reports, IReadOnlyList<(string Name, string Reason)> Unreadable)
{
    private const string GroupPrefix = "mirror.";

    /// <summary>Reads the latest status from each state topic, and counts the members of each mirror's group.</summary>
    public static async Task<CopyMirrors> ReadAsync(Admin admin, CancellationToken cancellationToken)
    {
        List<CopyReport> reports = [];
        List<(string, string)> unreadable = [];
        foreach (var topic in await ListStateTopicsAsync(admin, cancellationToken).ConfigureAwait(false))
        {
            var name = topic.Name[StateTopics.MirrorPrefix.Length..];
            try
            {
                var status = await ReadStatusAsync(admin, topic, cancellationToken).ConfigureAwait(false);
                reports.Add(new(name, status, await CountInstancesAsync(admin, name, cancellationToken).ConfigureAwait(false)));
            }
            catch (Exception failure) when (failure is BarnabasException or JsonException)
            {
                unreadable.Add((name, failure.Message));
            }
        }

        return new CopyMirrors(reports, unreadable);
    }

    // A read-only replica of a state topic belongs to a mirror that writes to another cluster.
    private static async Task<IEnumerable<TopicInfo>> ListStateTopicsAsync(Admin admin, CancellationToken cancellationToken)
    {
        var topics = (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false))
            .Where(topic => topic.Name.StartsWith(StateTopics.MirrorPrefix, StringComparison.Ordinal))
            .ToList();
        var states =
            topics.Count == 0
                ? []
                : await admin
                    .Configs.GetTopicValuesAsync(topics.Select(topic => topic.Name), [MirrorTopicSettings.StateKey], cancellationToken)
                    .ConfigureAwait(false);
        return topics
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .Where(topic =>
                MirrorTopicSettings.ParseState(states.GetValueOrDefault((topic.Name, MirrorTopicSettings.StateKey)))
                    is null
                        or MirrorState.Promoted
            );
    }

    private static async Task<CopyStatus> ReadStatusAsync(Admin admin, TopicInfo topic, CancellationToken cancellationToken)
    {
        using var log = new TargetLog(admin, topic);
        byte[]? latest = null;
        var ranges = await log.GetRangesAsync(cancellationToken).ConfigureAwait(false);
        await log.SearchBackwardAsync(ranges[0], Visit, () => latest is not null, cancellationToken).ConfigureAwait(false);
        return (latest is null ? null : JsonSerializer.Deserialize(latest, StatusJson.Default.CopyStatus)) ?? new CopyStatus();

        bool Visit(in RecordView record)
        {
            latest = record.Key.Span.SequenceEqual("status"u8) ? record.Value.Span.ToArray() : latest;
            return true;
        }
    }

    private static async Task<int> CountInstancesAsync(Admin admin, string name, CancellationToken cancellationToken)
    {
        try
        {
            return (await admin.Groups.DescribeAsync(GroupPrefix + name, cancellationToken).ConfigureAwait(false)).Members.Count;
        }
        catch (BarnabasException missing) when (missing.Error == ErrorCode.GroupIdNotFound)
        {
            return 0;
        }
    }
}

/// <summary>Reads the status entry of a state topic. Stateless.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(CopyStatus))]
internal sealed partial class StatusJson : JsonSerializerContext;
