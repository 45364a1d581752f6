namespace Barnabas.Connect.Capture.Sources;

/// <summary>
/// A failure that may end without an operator, such as a lost connection or a lock timeout. The pipeline disposes the session and
/// connects again from the last committed checkpoint, indefinitely. The message never contains a password.
/// </summary>
internal sealed class SourceUnavailableException(string message, Exception? cause = null) : Exception(message, cause);
