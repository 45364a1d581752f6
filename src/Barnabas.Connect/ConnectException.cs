namespace Barnabas.Connect;

/// <summary>
/// A failure that needs an operator, such as a purged binlog or an invalid setting. It stops the capture or the mirror. The message names
/// the subject and the remedy, and never contains a password.
/// </summary>
internal sealed class ConnectException(string message, Exception? cause = null) : Exception(message, cause);
