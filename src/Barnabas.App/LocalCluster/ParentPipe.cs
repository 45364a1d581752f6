using Barnabas.App.Start;

namespace Barnabas.App.LocalCluster;

/// <summary>
/// A node's control channel from its parent process, over standard input. Any byte requests a leadership transfer. The end of the stream
/// requests an exit: either all nodes have transferred their leadership, or the parent has died. Read by a dedicated thread; any thread may
/// wait.
/// </summary>
internal sealed class ParentPipe
{
    /// <summary>The message that the node logs after its leadership transfer. The parent matches it.</summary>
    public const string Left = "leadership transferred; waiting for the other nodes";

    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Starts reading, and forwards stop requests to <paramref name="signals"/>.</summary>
    public ParentPipe(StopSignals signals) => new Thread(() => Read(signals)) { IsBackground = true, Name = "parent" }.Start();

    /// <summary>Completes when the node must exit.</summary>
    public Task Closed => _closed.Task;

    private void Read(StopSignals signals)
    {
        using var input = Console.OpenStandardInput();
        while (input.ReadByte() >= 0)
        {
            signals.RequestStop();
        }

        _closed.SetResult();
        signals.RequestStop();
        signals.AbortStartup();
    }
}
