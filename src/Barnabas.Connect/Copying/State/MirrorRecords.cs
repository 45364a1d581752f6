using System.Text.Json.Serialization;
using Barnabas.Client.Administering.Copying;

namespace Barnabas.Connect.Copying.State;

/// <summary>The entry that binds a mirror's name to its source.</summary>
/// <param name="SourceCluster">The ID of the source.</param>
/// <param name="Prefix">The prefix of the target topics.</param>
internal sealed record StoredIdentity(string SourceCluster, string Prefix)
{
    public const int CurrentVersion = 1;

    public int Version { get; init; } = CurrentVersion;
}

/// <summary>A failure that a restart must not forget, because its evidence can disappear.</summary>
/// <param name="Reason">The message for the operator.</param>
/// <param name="CanSkip">Whether <c>barnabas mirror skip</c> can accept the loss.</param>
internal sealed record StoredFailure(string Reason, bool CanSkip);

/// <summary>The entry of one topic.</summary>
/// <param name="Target">The name of the target topic.</param>
/// <param name="SourceId">The ID of the source topic.</param>
/// <param name="Lineage">The IDs of the clusters whose topics the target topic is a renamed copy of.</param>
internal sealed record StoredTopic(string Target, string SourceId, IReadOnlyList<string> Lineage)
{
    /// <summary>The ID of the target topic, or null until the mirror has created or accepted that topic.</summary>
    public string? TargetId { get; init; }

    public StoredFailure? Failure { get; init; }

    /// <summary>The ID of the cluster that has the target topic, or null if the entry is older than this field.</summary>
    public string? TargetCluster { get; init; }

    /// <summary>The IDs that the target topic had in the clusters from which it was mirrored exactly, or null.</summary>
    public IReadOnlyList<string>? FormerTargetIds { get; init; }

    /// <summary>Identifies the latest promotion of the target topic that the positions account for, or null.</summary>
    public string? Promotion { get; init; }
}

/// <summary>The entry of one partition.</summary>
/// <param name="Offset">The next source offset to copy.</param>
/// <param name="Epoch">The source's leader epoch of the batch before that offset, or -1.</param>
/// <param name="CaughtUpMs">A time, in Unix milliseconds, such that every record that the source had then is copied.</param>
internal sealed record StoredPosition(long Offset, int Epoch, long CaughtUpMs)
{
    /// <summary>The target offset after the records of an earlier commit. The target's log never ends below it.</summary>
    public long TargetEnd { get; init; }

    /// <summary>How far the target partition is known to have no other writer.</summary>
    public VerifiedPrefix Verified { get; init; } = VerifiedPrefix.None;

    /// <summary>True if the operator has accepted, until the mirror has caught up, that tombstones may be missing.</summary>
    public bool AcceptsCompaction { get; init; }
}

/// <summary>The start of a target partition whose committed records all come from the mirror.</summary>
/// <param name="End">The target offset after that part.</param>
/// <param name="LastOrigin">The source offset of its last record, or -1.</param>
internal sealed record VerifiedPrefix(long End, long LastOrigin)
{
    public static VerifiedPrefix None { get; } = new(0, -1);
}

/// <summary>The keys and the JSON values of the state topic. Stateless.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(StoredIdentity))]
[JsonSerializable(typeof(StoredTopic))]
[JsonSerializable(typeof(StoredPosition))]
[JsonSerializable(typeof(Dictionary<string, long>), TypeInfoPropertyName = "GroupOffsets")]
[JsonSerializable(typeof(CopyStatus))]
internal sealed partial class MirrorRecords : JsonSerializerContext
{
    public const string IdentityKey = "mirror",
        TopicPrefix = "topic/",
        GroupPrefix = "group/";

    public static string GetPositionKey(string topic, int partition) => $"position/{topic}/{partition}";
}
