using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Start;

/// <summary>Tests the systemd notifications. A socket of the test replaces systemd.</summary>
public sealed class ServiceManagerTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [PeerTheory(Need.Linux), InlineData("socket"), InlineData("abstract")]
    [Trait("Category", "Slow")]
    public async Task Service_manager_is_notified_of_ready_and_stopping(string kind)
    {
        var path = _folder.At("notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(kind == "abstract" ? $"\0{path}" : path));
        using var program = Start(kind == "abstract" ? $"@{path}" : path);
        Assert.Equal("READY=1", await ReceiveNotification(manager));
        using var kill = Programs.Start("kill", ["-TERM", program.Id.ToString()]);
        Assert.Equal("STOPPING=1", await ReceiveNotification(manager));
        await program.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, program.ExitCode);
    }

    [PeerFact(Need.Linux)]
    public async Task Broker_runs_when_the_notify_socket_is_missing()
    {
        using var program = Start(_folder.At("missing"));
        string line;
        do
        {
            line = (await program.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!;
        } while (!line.Contains("cannot send READY=1 to the service manager", StringComparison.Ordinal));
        using var kill = Programs.Start("kill", ["-TERM", program.Id.ToString()]);
        await program.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, program.ExitCode);
    }

    private Process Start(string address)
    {
        var program = ProgramTests.Program;
        var info = new ProcessStartInfo(program, ["start", "--listen", "127.0.0.1:0", "--data", _folder.At("data")])
        {
            RedirectStandardOutput = true,
            Environment = { ["NOTIFY_SOCKET"] = address },
        };
        return Programs.Start(info);
    }

    private static async Task<string> ReceiveNotification(Socket manager)
    {
        var datagram = new byte[100];
        return Encoding.ASCII.GetString(datagram, 0, await manager.ReceiveAsync(datagram).WaitAsync(Timeout));
    }
}
