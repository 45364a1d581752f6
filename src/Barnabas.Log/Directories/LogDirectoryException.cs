namespace Barnabas.Log.Directories;

/// <summary>Thrown when a log directory cannot be used. The message names the directory and what the operator should do.</summary>
public sealed class LogDirectoryException(string message) : Exception(message);
