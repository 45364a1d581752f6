using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.App.Start;

/// <summary>Turns an environment failure at startup into a message that includes the fix. Stateless.</summary>
internal static class StartupErrors
{
    private const int NotPermitted = 1;
    private const int AccessDenied = 13;
    private const int NoSpace = 28;
    private const int ReadOnlyFileSystem = 30;
    private const int QuotaExceeded = 122;

    /// <summary>Returns the message, or null if the exception is a bug, whose stack trace must be shown.</summary>
    public static string? Explain(Exception exception) =>
        exception switch
        {
            StartupException or LogDirectoryException or QuorumException or MalformedException => exception.Message,
            SocketException => Explain(exception.Message, exception),
            IOException { InnerException: SocketException } => Explain(exception.Message, exception.InnerException),
            FileNotFoundException or DirectoryNotFoundException =>
                $"{exception.Message.TrimEnd('.')}; the path cannot be created: choose another directory with --data",
            UnauthorizedAccessException =>
                $"{exception.Message}; grant this user write permission, or choose another directory with --data",
            IOException => $"{exception.Message}{GetAdvice(exception.HResult)}",
            _ => null,
        };

    private static string Explain(string message, Exception exception) =>
        ((SocketException)exception).SocketErrorCode switch
        {
            SocketError.AddressAlreadyInUse => $"{message}; stop the process that uses the port, or choose another with --listen HOST:PORT",
            SocketError.AccessDenied => $"{message}; choose a port of 1024 or more with --listen HOST:PORT",
            SocketError.AddressNotAvailable => $"{message}; choose another address with --listen HOST:PORT",
            _ => message,
        };

    private static string GetAdvice(int errno) =>
        errno switch
        {
            NoSpace or QuotaExceeded => "; the disk is full: free some space, or choose another directory with --data",
            AccessDenied or NotPermitted => "; grant this user write permission, or choose another directory with --data",
            ReadOnlyFileSystem => "; the file system is read-only: choose another directory with --data",
            _ => "",
        };
}
