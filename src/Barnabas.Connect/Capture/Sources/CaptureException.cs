namespace Barnabas.Connect.Capture.Sources;

/// <summary>
/// A failure that needs an operator, such as a purged binlog or an invalid setting. It stops the capture. The message names the
/// table, the position and the remedy, and never contains a password.
/// </summary>
internal sealed class CaptureException(string message, Exception? cause = null) : Exception(message, cause);
