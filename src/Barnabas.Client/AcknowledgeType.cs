namespace Barnabas.Client;

/// <summary>What a share consumer reports about a record. The values are those of the Kafka protocol.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1008", Justification = "Zero means a gap, which only the client may report.")]
public enum AcknowledgeType
{
    /// <summary>The record was processed, and is not delivered again.</summary>
    Accept = 1,

    /// <summary>The record was not processed. It is delivered again, until it reaches the group's delivery limit.</summary>
    Release = 2,

    /// <summary>The record cannot be processed. It is archived, and goes to the group's dead-letter topic if there is one.</summary>
    Reject = 3,

    /// <summary>The record is still being processed, and its lock starts again. Another acknowledgement must follow.</summary>
    Renew = 4,
}
