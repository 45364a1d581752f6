using System.Net.Sockets;
using System.Text;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;

namespace Barnabas.App.Start;

/// <summary>
/// Reports a node's readiness to the health check of its container, which knows neither its listeners nor any credentials. The socket is
/// abstract, so it needs no writable directory. The node reads nothing from it. Stateless.
/// </summary>
internal static class ReadinessSocket
{
    /// <summary>The response of a ready node. Any other response is the reason why it is not ready.</summary>
    public const string Ready = "ready";

    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(1);

    // Containers can share a network namespace, and with it the abstract names, but each has its own mount namespace.
    private static UnixDomainSocketEndPoint EndPoint =>
        new($"\0barnabas-{new FileInfo("/proc/self/ns/mnt").LinkTarget ?? new FileInfo("/proc/1/ns/mnt").LinkTarget}");

    /// <summary>Serves the state until the result is disposed. Returns null outside of the image.</summary>
    public static Socket? Open(Func<string?> findProblem, OperatorLog log)
    {
        if (Environment.GetEnvironmentVariable(ContainerProfile.HostVariable) is null)
        {
            return null;
        }

        var socket = CreateSocket();
        try
        {
            socket.Bind(EndPoint);
            socket.Listen();
            _ = ServeAsync(socket, findProblem);
            return socket;
        }
        catch (SocketException error)
        {
            log.Info("program", $"the container's health check does not cover this node: {error.Message}");
            socket.Dispose();
            return null;
        }
    }

    /// <summary>Returns the response of this container's node, or null if no node listens.</summary>
    /// <exception cref="IOException">The node does not respond in time.</exception>
    public static string? Read(TimeSpan timeout)
    {
        using var socket = CreateSocket();
        socket.ReceiveTimeout = socket.SendTimeout = (int)timeout.TotalMilliseconds;
        try
        {
            socket.Connect(EndPoint);
        }
        catch (SocketException)
        {
            return null;
        }

        using var reader = new StreamReader(new NetworkStream(socket));
        return reader.ReadLine();
    }

    private static Socket CreateSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private static async Task ServeAsync(Socket socket, Func<string?> findProblem)
    {
        while (true)
        {
            try
            {
                using var client = await socket.AcceptAsync().ConfigureAwait(false);
                await client.SendAsync(Encoding.UTF8.GetBytes(findProblem() ?? Ready)).ConfigureAwait(false);
            }
            catch (SocketException)
            {
                await Task.Delay(Backoff).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
        }
    }
}
