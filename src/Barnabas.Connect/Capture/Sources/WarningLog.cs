namespace Barnabas.Connect.Capture.Sources;

/// <summary>Reports each warning of a session once, including those that precede the start of the stream. Thread-safe.</summary>
internal sealed class WarningLog
{
    private const int MaxRemembered = 10_000;

    private readonly HashSet<string> _messages = [];
    private IChangeSink? _sink;

    public void Attach(IChangeSink sink)
    {
        lock (_messages)
        {
            _sink = sink;
            foreach (string message in _messages)
            {
                sink.Warn(message);
            }
        }
    }

    public void Warn(string message)
    {
        lock (_messages)
        {
            if (_messages.Count == MaxRemembered)
            {
                _messages.Clear();
            }

            if (_messages.Add(message))
            {
                _sink?.Warn(message);
            }
        }
    }
}
