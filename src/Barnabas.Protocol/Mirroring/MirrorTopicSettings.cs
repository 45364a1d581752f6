using System.Globalization;
using Barnabas.Base;

namespace Barnabas.Protocol.Mirroring;

/// <summary>The <c>barnabas.mirror.*</c> settings of a topic that is or was a mirror topic. Immutable.</summary>
/// <param name="Mirror">The mirror's name.</param>
/// <param name="SourceClusterId">The ID of the source cluster.</param>
/// <param name="SourceTopicId">The ID of the topic in the source cluster.</param>
/// <param name="State">The topic's state.</param>
public sealed record MirrorTopicSettings(string Mirror, string SourceClusterId, Uuid SourceTopicId, MirrorState State)
{
    /// <summary>The names of the topic keys.</summary>
    public const string NameKey = "barnabas.mirror.name",
        SourceKey = "barnabas.mirror.source",
        StateKey = "barnabas.mirror.state",
        ReasonKey = "barnabas.mirror.reason",
        ForcedKey = "barnabas.mirror.forced",
        EndsKey = "barnabas.mirror.ends",
        PromotedEndsKey = "barnabas.mirror.promoted.ends",
        CaughtUpKey = "barnabas.mirror.caught.up.ms",
        FailbacksKey = "barnabas.mirror.failbacks",
        LastLagKey = "barnabas.mirror.last.lag",
        LastContactKey = "barnabas.mirror.last.contact.ms",
        PromotedMsKey = "barnabas.mirror.promoted.ms",
        OptionsKey = "barnabas.mirror.options";

    /// <summary>An offset takes at most 20 characters, and a value at most 32,767.</summary>
    private const int OffsetsPerKey = 1_500;

    /// <summary>Why the topic has failed, or null. A promotion keeps the reason.</summary>
    public string? Reason { get; init; }

    /// <summary>Whether a promotion proceeds if the source does not respond.</summary>
    public bool IsForced { get; init; }

    /// <summary>For each partition, the offset below which both clusters have the same records (M). Empty if not yet known.</summary>
    public IReadOnlyList<long> Ends { get; init; } = [];

    /// <summary>For each partition, the first offset that local producers write (P). Empty unless the topic is promoted.</summary>
    public IReadOnlyList<long> PromotedEnds { get; init; } = [];

    /// <summary>A time at which no partition of a compacted topic had lag, in milliseconds since the Unix epoch, or 0.</summary>
    public long CaughtUpMs { get; init; }

    /// <summary>The failbacks of the topic in both directions. If two clusters were promoted from each other, the later has more.</summary>
    public int Failbacks { get; init; }

    /// <summary>The last known lag in offsets when the latest promotion began, or -1.</summary>
    public long LastLag { get; init; } = -1;

    /// <summary>The milliseconds from the source's last response to the start of the latest promotion, or -1.</summary>
    public long LastContactMs { get; init; } = -1;

    /// <summary>The time of the promotion in milliseconds since the Unix epoch, or 0 if it is unknown.</summary>
    public long PromotedMs { get; init; }

    /// <summary>A <see cref="SettingList"/> of the mirror's options at the promotion, or null if they are unknown.</summary>
    public string? Options { get; init; }

    /// <summary>Whether clients cannot write to the topic.</summary>
    public bool IsReadOnly => State != MirrorState.Promoted;

    /// <summary>Returns a partition's entry of <see cref="Ends"/>, or -1.</summary>
    public long GetEnd(int partition) => partition < Ends.Count ? Ends[partition] : -1;

    /// <summary>Returns a partition's entry of <see cref="PromotedEnds"/>, or -1.</summary>
    public long GetPromotedEnd(int partition) => partition < PromotedEnds.Count ? PromotedEnds[partition] : -1;

    /// <summary>Reads the settings. Returns null for an ordinary topic, or if the name, source or state is missing or invalid.</summary>
    /// <param name="find">Returns the value of a topic key, or null.</param>
    public static MirrorTopicSettings? Read(Func<string, string?> find) =>
        find(NameKey) is { } name && ParseSource(find(SourceKey)) is var (clusterId, topicId) && ParseState(find(StateKey)) is { } state
            ? new MirrorTopicSettings(name.Trim(), clusterId, topicId, state)
            {
                Reason = find(ReasonKey),
                IsForced = bool.TryParse(find(ForcedKey), out var isForced) && isForced,
                Ends = ReadOffsets(EndsKey, find) ?? [],
                PromotedEnds = ReadOffsets(PromotedEndsKey, find) ?? [],
                CaughtUpMs = long.TryParse(find(CaughtUpKey), CultureInfo.InvariantCulture, out var caughtUpMs) ? caughtUpMs : 0,
                Failbacks = int.TryParse(find(FailbacksKey), CultureInfo.InvariantCulture, out var failbacks) ? failbacks : 0,
                LastLag = long.TryParse(find(LastLagKey), CultureInfo.InvariantCulture, out var lag) ? lag : -1,
                LastContactMs = long.TryParse(find(LastContactKey), CultureInfo.InvariantCulture, out var contactMs) ? contactMs : -1,
                PromotedMs = long.TryParse(find(PromotedMsKey), CultureInfo.InvariantCulture, out var promotedMs) ? promotedMs : 0,
                Options = find(OptionsKey),
            }
            : null;

    /// <summary>Returns the value of <see cref="SourceKey"/>.</summary>
    public static string FormatSource(string clusterId, Uuid topicId) => $"{clusterId}/{topicId}";

    /// <summary>Returns the value of <see cref="StateKey"/>.</summary>
    public static string FormatState(MirrorState state) => state.ToString().ToLowerInvariant();

    /// <summary>Parses a value of <see cref="SourceKey"/>. Returns null if it is invalid.</summary>
    public static (string ClusterId, Uuid TopicId)? ParseSource(string? text) =>
        text?.LastIndexOf('/') is > 0 and int slash && Uuid.TryParse(text[(slash + 1)..].Trim(), out var topicId)
            ? (text[..slash].Trim(), topicId)
            : null;

    /// <summary>Parses a value of <see cref="StateKey"/>. Returns null if it is invalid.</summary>
    public static MirrorState? ParseState(string? text) =>
        Enum.TryParse<MirrorState>(text, ignoreCase: true, out var state) && Enum.IsDefined(state) && FormatState(state) == text.Trim()
            ? state
            : null;

    /// <summary>Returns the keys and values that store one offset per partition. A long list continues in KEY.1, KEY.2 and so on.</summary>
    /// <param name="key"><see cref="EndsKey"/> or <see cref="PromotedEndsKey"/>.</param>
    /// <param name="offsets">The offsets, in partition order.</param>
    public static IEnumerable<KeyValuePair<string, string>> FormatOffsets(string key, IEnumerable<long> offsets) =>
        offsets
            .Chunk(OffsetsPerKey)
            .Select(
                (chunk, index) =>
                    KeyValuePair.Create(
                        GetContinuation(key, index),
                        string.Join(',', chunk.Select(offset => offset.ToString(CultureInfo.InvariantCulture)))
                    )
            );

    /// <summary>Reads what <see cref="FormatOffsets"/> has stored. Returns null if a value is not a list of offsets.</summary>
    public static IReadOnlyList<long>? ReadOffsets(string key, Func<string, string?> find)
    {
        var offsets = new List<long>();
        for (var index = 0; find(GetContinuation(key, index)) is { } value; index++)
        {
            foreach (var item in value.Split(',', StringSplitOptions.TrimEntries))
            {
                if (!long.TryParse(item, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
                {
                    return null;
                }

                offsets.Add(offset);
            }
        }

        return offsets;
    }

    /// <summary>Returns the key that a numbered key continues, or the key itself.</summary>
    public static string GetBaseKey(string key) =>
        key.LastIndexOf('.') is > 0 and var dot
        && key[..dot] is EndsKey or PromotedEndsKey
        && int.TryParse(key.AsSpan(dot + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _)
            ? key[..dot]
            : key;

    private static string GetContinuation(string key, int index) => index == 0 ? key : $"{key}.{index}";
}
