using Barnabas.App.Start;

namespace Barnabas.App.LocalCluster;

/// <summary>
/// What ties a node to the program that started it with others: its standard input. A byte asks it to have others lead; the end says that they
/// all have, or that the program is gone, whatever ended it, and that the node has to end too. Read by a thread of its own; any thread may wait.
/// </summary>
internal sealed class ParentPipe
{
    /// <summary>What the node logs when it leads nothing any more and waits for the end.</summary>
    public const string Left = "others lead what this node has led";

    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Reads from now on, and asks <paramref name="signals"/> for the end.</summary>
    public ParentPipe(StopSignals signals) => new Thread(() => Read(signals)) { IsBackground = true, Name = "parent" }.Start();

    /// <summary>Completes when the node has to end.</summary>
    public Task Closed => _closed.Task;

    private void Read(StopSignals signals)
    {
        using var input = Console.OpenStandardInput();
        while (input.ReadByte() >= 0)
        {
            signals.Ask();
        }

        _closed.SetResult();
        signals.Ask();
        signals.EndTheStart();
    }
}
