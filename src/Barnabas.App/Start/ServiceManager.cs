using System.Net.Sockets;
using System.Text;
using Barnabas.Broker.Logging;

namespace Barnabas.App.Start;

/// <summary>
/// Tells the service manager that started the program, such as systemd, how far it is. The manager names a socket for that. Stateless.
/// </summary>
internal static class ServiceManager
{
    /// <summary>Names the socket.</summary>
    public const string Variable = "NOTIFY_SOCKET";

    private static readonly string? Address = Environment.GetEnvironmentVariable(Variable);

    /// <summary>The broker answers.</summary>
    public static void Ready(OperatorLog log) => Tell("READY=1", log);

    /// <summary>The broker was asked to end.</summary>
    public static void Stopping(OperatorLog log) => Tell("STOPPING=1", log);

    private static void Tell(string state, OperatorLog log)
    {
        if (string.IsNullOrEmpty(Address))
        {
            return;
        }

        try
        {
            // The name of an abstract socket begins with a null byte, for which an @ stands.
            var path = Address[0] == '@' ? $"\0{Address[1..]}" : Address;
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            socket.SendTo(Encoding.ASCII.GetBytes(state), new UnixDomainSocketEndPoint(path));
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            log.Warn("program", $"the service manager was not told {state}: NOTIFY_SOCKET={Address}: {fault.Message}");
        }
    }
}
