using Barnabas.App.Output;
using Barnabas.Broker.Logging;

namespace Barnabas.App.Commands.Connectors;

/// <summary>
/// The output of a running capture or mirror. Like the broker, it logs text to a terminal and JSON lines elsewhere, and continues if the
/// reader closes the pipe. Thread-safe.
/// </summary>
internal sealed class ConnectorOutput(string name) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly OperatorLog _log = new(Console.OpenStandardOutput(), Console.IsOutputRedirected, LogLevel.Info);
    private readonly ProgressLine _line = new();

    public void Inform(string message) => Write(LogLevel.Info, message);

    public void Warn(string message) => Write(LogLevel.Warn, message);

    /// <summary>Shows a live line, which the next message replaces.</summary>
    public void ShowLine(string text)
    {
        lock (_lock)
        {
            _line.Show(text);
        }
    }

    public void EraseLine()
    {
        lock (_lock)
        {
            _line.Clear();
        }
    }

    public void Dispose() => EraseLine();

    private void Write(LogLevel level, string message)
    {
        lock (_lock)
        {
            _line.Clear();

            // A message may quote the names of tables, columns and groups, which can contain control characters.
            _log.Forward(level, name, _log.IsJson ? message : Terminal.Escape(message.ReplaceLineEndings(" ")), null);
        }
    }
}
