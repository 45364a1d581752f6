using Barnabas.App.Output;
using Barnabas.Operations.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// Shows why a mirror command waits: in a transient line on a terminal, and in a permanent line once for each reason that lasts. Used by
/// one caller.
/// </summary>
internal sealed class WaitDisplay : IDisposable
{
    private const int LastingMs = 6_000,
        MaxReasons = 100;

    private readonly ProgressLine _line = new();
    private readonly HashSet<string> _printed = [];
    private readonly long _startMs = Environment.TickCount64;

    public void Show(string reason)
    {
        if (
            Environment.TickCount64 - _startMs > LastingMs
            && reason != MirrorAdmin.BrokersAreWorking
            && _printed.Count < MaxReasons
            && _printed.Add(reason)
        )
        {
            _line.Clear();
            Console.Error.WriteLine(Terminal.Escape($"Waiting: {reason}"));
        }

        _line.Show($"Waiting: {reason}");
    }

    public void Dispose() => _line.Dispose();
}
