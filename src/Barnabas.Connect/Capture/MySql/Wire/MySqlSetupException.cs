namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>The connection settings do not fit the server. A retry cannot help; the message names the remedy.</summary>
internal sealed class MySqlSetupException(string message, Exception? inner = null) : Exception(message, inner);
