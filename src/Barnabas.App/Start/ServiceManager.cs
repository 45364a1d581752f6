using System.Net.Sockets;
using System.Text;
using Barnabas.Broker.Logging;

namespace Barnabas.App.Start;

/// <summary>Reports readiness and shutdown to a service manager such as systemd, with the sd_notify protocol. Stateless.</summary>
internal static class ServiceManager
{
    /// <summary>The environment variable with the notification socket.</summary>
    public const string Variable = "NOTIFY_SOCKET";

    private static readonly string? Address = Environment.GetEnvironmentVariable(Variable);

    /// <summary>Reports that the node is ready.</summary>
    public static void NotifyReady(OperatorLog log) => Notify("READY=1", log);

    /// <summary>Reports that the node is shutting down.</summary>
    public static void NotifyStopping(OperatorLog log) => Notify("STOPPING=1", log);

    private static void Notify(string state, OperatorLog log)
    {
        if (string.IsNullOrEmpty(Address))
        {
            return;
        }

        try
        {
            // A leading @ denotes an abstract socket, whose name begins with a null byte.
            var path = Address[0] == '@' ? $"\0{Address[1..]}" : Address;
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            socket.SendTo(Encoding.ASCII.GetBytes(state), new UnixDomainSocketEndPoint(path));
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            log.Warn("program", $"cannot send {state} to the service manager at NOTIFY_SOCKET={Address}: {exception.Message}");
        }
    }
}
