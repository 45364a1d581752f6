using Barnabas.Base;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Simulation.Checkers;

/// <summary>A topic as the admin client knows it. Owned by the simulator's thread.</summary>
internal sealed class TopicModel(string name, Uuid id, int partitions, bool flushesOnAck)
{
    /// <summary>The prefix of topic names that are reused after deletion. Clients address such topics by ID.</summary>
    public const string ReusedNamePrefix = "again";

    public string Name => name;

    /// <summary>The <c>delete.retention.ms</c> of compacted topics.</summary>
    public const long DeleteRetentionMs = 2_000;

    public bool IsCompacted { get; init; }

    /// <summary>Whether the name is ambiguous, so that clients must use the topic ID.</summary>
    public bool NeedsId => name.StartsWith(ReusedNamePrefix, StringComparison.Ordinal);

    public Uuid Id => id;

    public int Partitions => partitions;

    /// <summary>Whether acknowledged records must survive a power loss.</summary>
    public bool FlushesOnAck => flushesOnAck;

    /// <summary>Whether a client has requested the topic's deletion.</summary>
    public bool IsDeleteRequested { get; set; }

    /// <summary>Whether the deletion was acknowledged.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>The last acknowledged value of <c>retention.bytes</c>, or null if another change may have been applied since.</summary>
    public string? RetentionBytes { get; set; }

    /// <summary>Verifies that the metadata contains every acknowledged change.</summary>
    public void Verify(MetadataImage image)
    {
        var topic = image.Topics.Find(id);
        Invariant.MetadataDurable.Require(IsDeleteRequested || topic is not null, $"topic {name} was created but is missing");
        Invariant.MetadataDurable.Require(!IsDeleted || topic is null, $"topic {name} was deleted but exists again");
        if (topic is not null && RetentionBytes is not null)
        {
            var actual = image
                .Configs.GetValues(new ConfigResource(ConfigKind.Topic, name))
                .Entries.FirstOrDefault(entry => entry.Key == "retention.bytes")
                .Value;
            Invariant.MetadataDurable.Require(
                actual == RetentionBytes,
                $"topic {name}: retention.bytes was set to {RetentionBytes} but is {actual}"
            );
        }
    }
}
