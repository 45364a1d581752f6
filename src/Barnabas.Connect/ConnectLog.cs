namespace Barnabas.Connect;

/// <summary>Receives the log messages of a capture or a mirror, on any thread.</summary>
internal sealed record ConnectLog(Action<string> Information, Action<string> Warning);
