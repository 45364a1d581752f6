namespace Barnabas.Client;

/// <summary>
/// Thrown by the handler of a share consumer to reject its record. The record is not delivered again, and goes to the group's dead-letter
/// topic if there is one. For an ordinary consumer, this exception is a failure like any other.
/// </summary>
/// <param name="message">Why the record cannot be processed, for the log.</param>
/// <param name="innerException">The cause, or null.</param>
public sealed class RejectRecordException(string message, Exception? innerException = null) : Exception(message, innerException);
