namespace Barnabas.Connect.Copying.Records;

/// <summary>Why the target cannot take the records of a topic.</summary>
/// <param name="Reason">The message for the operator.</param>
/// <param name="RetryAtMs">When to retry, as <see cref="Environment.TickCount64"/>, or null if an operator must decide.</param>
internal sealed record Rejection(string Reason, long? RetryAtMs);

/// <summary>
/// Ends a session because of one target topic. The open transaction is aborted, and the other topics continue in a new session.
/// </summary>
/// <param name="topic">The name of the topic at the source.</param>
/// <param name="rejection">The reason to stop the topic, or null if it starts again, as after its deletion.</param>
internal sealed class TargetTopicException(string topic, Rejection? rejection) : Exception(rejection?.Reason)
{
    public string Topic => topic;

    public Rejection? Rejection => rejection;

    /// <summary>The target topic and the size of a record that may not fit it, if its size limit is the reason; otherwise null.</summary>
    public (string Target, int RecordBytes)? Oversized { get; init; }
}
