using Barnabas.App.Commands.Connectors;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary>
/// Shows the progress of a snapshot: as a live line on a terminal, and in occasional log entries elsewhere. Owned by one thread.
/// </summary>
internal sealed class SnapshotDisplay(ConnectorOutput output)
{
    private const int RedrawIntervalMs = 250,
        LogIntervalMs = 10_000;

    private readonly bool _isLive = !Console.IsOutputRedirected && !Console.IsErrorRedirected;

    // When the current table was first seen, and its row count then. A resumed snapshot does not start at 0.
    private (string? Table, long Rows, long TimeMs) _first;
    private long _nextMs;

    /// <summary>Reports the progress of a snapshot, unless the last report is recent.</summary>
    public void ShowProgress(CaptureStatus status)
    {
        var snapshot = status.Snapshot;
        var nowMs = Environment.TickCount64;
        var table = status.Phase == CapturePhase.Snapshot && snapshot.Rows > 0 ? snapshot.Table : null;
        if (table != _first.Table || snapshot.Rows < _first.Rows)
        {
            _first = (table, snapshot.Rows, nowMs);
            _nextMs = nowMs + (_isLive ? RedrawIntervalMs : LogIntervalMs);
            output.EraseLine();
        }

        if (table is null || nowMs < _nextMs)
        {
            return;
        }

        _nextMs = nowMs + (_isLive ? RedrawIntervalMs : LogIntervalMs);
        var text = $"Snapshot of {SnapshotText.Describe(snapshot, (snapshot.Rows - _first.Rows) * 1000 / (nowMs - _first.TimeMs))}";
        if (_isLive)
        {
            output.ShowLine(text);
        }
        else
        {
            output.Inform($"{text}.");
        }
    }
}
