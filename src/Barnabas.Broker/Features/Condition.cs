using Barnabas.Messages;

namespace Barnabas.Broker.Features;

/// <summary>
/// A fault as the operator sees it. The kind and the subject identify it. The texts are clauses without a final period. Immutable.
/// </summary>
/// <param name="Kind">The type of the fault.</param>
/// <param name="Subject">What is affected, such as a directory, a peer or a partition. It is empty for the whole broker.</param>
internal sealed record Condition(ConditionKind Kind, string Subject)
{
    /// <summary>How urgent the fault is.</summary>
    public ConditionSeverity Severity { get; init; }

    /// <summary>What is wrong. It names the broker and the subject, because tools print it unchanged.</summary>
    public required string Cause { get; init; }

    /// <summary>The cause in the past tense, for the time after the fault has ended.</summary>
    public required string PastCause { get; init; }

    /// <summary>What the cluster has done, or why it has done nothing. It labels a metric, so it contains no changing figures.</summary>
    public string Action { get; init; } = "none";

    /// <summary>What the operator must do while the fault lasts. It labels a metric, so it contains no changing figures.</summary>
    public required string Remedy { get; init; }

    /// <summary>What the operator must do after the fault has ended.</summary>
    public string FollowUp { get; init; } = "nothing";

    /// <summary>The other broker that is involved, or -1.</summary>
    public int PeerId { get; init; } = -1;

    /// <summary>The topic of the affected partition, or empty.</summary>
    public string Topic { get; init; } = "";

    /// <summary>The index of the affected partition, or -1.</summary>
    public int Partition { get; init; } = -1;
}
