namespace Barnabas.Broker.Config;

/// <summary>
/// The exception that is thrown when the configuration or the environment prevents a broker from starting. Each line of the message
/// describes one problem and its fix, and is suitable for display without a stack trace.
/// </summary>
public sealed class StartupException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether the cause is a file, a host name or a variable of this host, which may be different on another host.</summary>
    internal bool DependsOnHost { get; init; } = cause is IOException or UnauthorizedAccessException;
}
