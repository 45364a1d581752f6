using System.Text.Json.Serialization;

namespace Barnabas.Histories.Model;

/// <summary>A record as a consumer received it.</summary>
/// <param name="Partition">The partition, as TOPIC-PARTITION.</param>
/// <param name="Offset">The record's offset.</param>
/// <param name="Value">The record's value, which is unique.</param>
public sealed record ConsumedRecord(
    [property: JsonPropertyName("p")] string Partition,
    [property: JsonPropertyName("o")] long Offset,
    [property: JsonPropertyName("v")] string Value
);

/// <summary>One line of a history: one operation of one client, from its invocation to its result. Immutable.</summary>
public sealed record Entry
{
    /// <summary>A value that is never a member's epoch.</summary>
    public const int NoEpoch = 0;

    /// <summary>The kind of operation.</summary>
    public required Operation Op { get; init; }

    /// <summary>The client: a name and, after a slash, its instance number. A client performs one operation at a time.</summary>
    public required string Who { get; init; }

    /// <summary>When the operation was invoked, in microseconds of a clock that all clients share.</summary>
    public long From { get; init; }

    /// <summary>When the result was known, on the same clock.</summary>
    public long To { get; init; }

    /// <summary>The outcome as the client knows it.</summary>
    public Outcome Result { get; init; }

    /// <summary>The error text, if any.</summary>
    public string Error { get; init; } = "";

    /// <summary>The consumer group of a consumer or an offset operation.</summary>
    public string Group { get; init; } = "";

    /// <summary>A member's rebalance protocol: eager, cooperative or consumer.</summary>
    public string Protocol { get; init; } = "";

    /// <summary>A static member's <c>group.instance.id</c>, or empty.</summary>
    public string Instance { get; init; } = "";

    /// <summary>Whether the isolation level is read_committed.</summary>
    public bool Committed { get; init; }

    /// <summary>Whether the client is an idempotent producer.</summary>
    public bool Idempotent { get; init; }

    /// <summary>Whether the client's polls list the records it has processed, and it promises to commit no others.</summary>
    public bool ProcessesBeforeCommit { get; init; }

    /// <summary>The client's transactional ID, or empty.</summary>
    public string TransactionalId { get; init; } = "";

    /// <summary>The transaction's name, or empty.</summary>
    public string Txn { get; init; } = "";

    /// <summary>The partition of a send or a final read, as TOPIC-PARTITION.</summary>
    public string Partition { get; init; } = "";

    /// <summary>The value of the record that was sent.</summary>
    public string Value { get; init; } = "";

    /// <summary>The source of a copied record, as TOPIC-PARTITION@OFFSET.</summary>
    public string CopyOf { get; init; } = "";

    /// <summary>The offset of a sent record, or the position that a final read reached.</summary>
    public long Offset { get; init; } = -1;

    /// <summary>The log end offset at a final read, including undecided records.</summary>
    public long End { get; init; } = -1;

    /// <summary>The generation or member epoch after a poll, or in a heartbeat response.</summary>
    public int Epoch { get; init; } = NoEpoch;

    /// <summary>A member's session timeout, in milliseconds.</summary>
    public int SessionMs { get; init; }

    /// <summary>A member's <c>max.poll.interval.ms</c>, which also limits a revocation.</summary>
    public int PollIntervalMs { get; init; }

    /// <summary>
    /// The longest pause between two polls, in microseconds, during which the coordinator cannot have removed the member.
    /// </summary>
    public long PauseUs => 1000L * Math.Min(SessionMs, PollIntervalMs) / 2;

    /// <summary>The partitions that were assigned, revoked or lost. For a poll, the member's assignment afterwards.</summary>
    public IReadOnlyList<string> Partitions { get; init; } = [];

    /// <summary>The partitions that a heartbeat request reported as owned, or null if it had no list.</summary>
    public IReadOnlyList<string>? Reported { get; init; }

    /// <summary>The assignment in a heartbeat response, or null if it is unchanged.</summary>
    public IReadOnlyList<string>? Assignment { get; init; }

    /// <summary>The offsets that were committed, read or sought, or the end offsets, by partition.</summary>
    public IReadOnlyDictionary<string, long> Offsets { get; init; } = new Dictionary<string, long>();

    /// <summary>The records that a poll or a final read returned, in order.</summary>
    public IReadOnlyList<ConsumedRecord> Records { get; init; } = [];
}
