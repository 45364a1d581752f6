namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Receives the log messages of a capture, on any thread.</summary>
internal sealed record CaptureLog(Action<string> Information, Action<string> Warning);
