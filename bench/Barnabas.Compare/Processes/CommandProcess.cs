using System.Threading.Channels;

namespace Barnabas.Compare.Processes;

/// <summary>A client process that replies to each line of input with "ok" and any numbers. Owned by the main thread.</summary>
internal sealed class CommandProcess : IDisposable
{
    private readonly Channel<string> _replies = Channel.CreateUnbounded<string>();

    public CommandProcess(string[] command, string folder) => Process = new(command, folder, line => _replies.Writer.TryWrite(line));

    public ChildProcess Process { get; }

    /// <summary>Executes a command, and returns the numbers of its reply.</summary>
    public double[] Call(string command)
    {
        ChildProcess.RequireServers();
        Process.Input.WriteLine(command);
        var reply = _replies.Reader.ReadAsync().AsTask();
        Wait.Until($"the clients complete '{command.Split(' ')[0]}'", () => reply.Wait(200), intervalSeconds: 0);
        return reply.Result.Split(' ') is ["ok", .. var values]
            ? [.. values.Select(value => double.Parse(value, provider: null))]
            : throw new InvalidOperationException($"the clients failed: {reply.Result}");
    }

    public void Dispose() => Process.Dispose();
}
