using Barnabas.Protocol;

namespace Barnabas.Connect;

/// <summary>What distinguishes captures from mirrors in the code that they share. Immutable.</summary>
/// <param name="Noun">The word in messages, and the start of the name of the group.</param>
/// <param name="KeyPrefix">The prefix of the settings for that cluster.</param>
/// <param name="TopicPermissions">The operations that the data topics must allow.</param>
/// <param name="StartOver">The advice for a state that cannot be used, without its first word.</param>
internal sealed record ConnectorKind(string Noun, string KeyPrefix, string TopicPermissions, string StartOver)
{
    public static ConnectorKind Capture { get; } =
        new("capture", "kafka.", "Create, Write and DescribeConfigs", "over with barnabas capture delete")
        {
            StateTopicPrefix = StateTopics.CapturePrefix,
            BufferBytes = 32 << 20,
            AllowsAutoCreation = true,
        };

    public static ConnectorKind Mirror { get; } =
        new("mirror", "target.", "Create, Read, Write, Alter and DescribeConfigs", "over with another name and new target topics")
        {
            StateTopicPrefix = StateTopics.MirrorPrefix,
            BufferBytes = 16 << 20,
            AcceptsOversizedRecords = true,
            EndsWithStateTopic = true,
        };

    /// <summary>The start of the name of the state topic.</summary>
    public required string StateTopicPrefix { get; init; }

    /// <summary>The default of the producer's <c>buffer.memory</c>.</summary>
    public required long BufferBytes { get; init; }

    /// <summary>Whether the producer may create a deleted topic again, with the brokers' defaults.</summary>
    public bool AllowsAutoCreation { get; init; }

    /// <summary>
    /// Whether a record may exceed <c>buffer.memory</c>, and is compressed if the broker rejects its size. Its source has accepted it,
    /// possibly compressed.
    /// </summary>
    public bool AcceptsOversizedRecords { get; init; }

    /// <summary>Whether the deletion of the state topic ends a running instance.</summary>
    public bool EndsWithStateTopic { get; init; }
}
