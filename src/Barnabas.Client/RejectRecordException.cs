namespace Barnabas.Client;

/// <summary>
/// Thrown by a handler to declare that its record can never be processed.
/// </summary>
/// <remarks>A share consumer rejects the record, which is not delivered again and goes to the group's dead-letter topic if there is one. A
/// hosted consumer forwards the record to its dead-letter topic without further attempts, or retries it if it has no such topic. For any
/// other consumer, this exception is a failure like any other.</remarks>
/// <param name="message">Why the record cannot be processed, for the log.</param>
/// <param name="innerException">The cause, or null.</param>
public sealed class RejectRecordException(string message, Exception? innerException = null) : Exception(message, innerException);
