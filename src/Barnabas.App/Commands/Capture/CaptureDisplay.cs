using Barnabas.App.Output;
using Barnabas.Broker.Logging;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary>
/// The output of a running capture. Like the broker, it logs text to a terminal and JSON lines elsewhere, and continues if the reader
/// closes the pipe. The progress of a snapshot is a live line on a terminal, and an occasional log entry elsewhere. Thread-safe.
/// </summary>
internal sealed class CaptureDisplay(string name) : IDisposable
{
    private const int RedrawIntervalMs = 250, LogIntervalMs = 10_000;

    private readonly Lock _lock = new();
    private readonly OperatorLog _log = new(Console.OpenStandardOutput(), Console.IsOutputRedirected, LogLevel.Info);
    private readonly ProgressLine _line = new();
    private readonly bool _isLive = !Console.IsOutputRedirected && !Console.IsErrorRedirected;

    // When the current table was first seen, and its row count then. A resumed snapshot does not start at 0.
    private (string? Table, long Rows, long TimeMs) _first;
    private long _nextMs;

    public void Inform(string message) => Write(LogLevel.Info, message);

    public void Warn(string message) => Write(LogLevel.Warn, message);

    /// <summary>Reports the progress of a snapshot, unless the last report is recent. One thread calls it.</summary>
    public void ShowProgress(CaptureStatus status)
    {
        var (snapshot, nowMs) = (status.Snapshot, Environment.TickCount64);
        var table = status.Phase == CapturePhase.Snapshot && snapshot.Rows > 0 ? snapshot.Table : null;
        if (table != _first.Table || snapshot.Rows < _first.Rows)
        {
            (_first, _nextMs) = ((table, snapshot.Rows, nowMs), nowMs + (_isLive ? RedrawIntervalMs : LogIntervalMs));
            Erase();
        }

        if (table is null || nowMs < _nextMs)
        {
            return;
        }

        _nextMs = nowMs + (_isLive ? RedrawIntervalMs : LogIntervalMs);
        var text = $"Snapshot of {SnapshotText.Describe(snapshot, (snapshot.Rows - _first.Rows) * 1000 / (nowMs - _first.TimeMs))}";
        if (_isLive)
        {
            lock (_lock)
            {
                _line.Show(text);
            }
        }
        else
        {
            Inform($"{text}.");
        }
    }

    public void Dispose() => Erase();

    private void Erase()
    {
        lock (_lock)
        {
            _line.Clear();
        }
    }

    private void Write(LogLevel level, string message)
    {
        lock (_lock)
        {
            _line.Clear();

            // A message may quote the names of tables and columns, which can contain control characters.
            _log.Forward(level, name, _log.IsJson ? message : Terminal.Escape(message.ReplaceLineEndings(" ")), null);
        }
    }
}
