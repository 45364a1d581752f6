namespace Barnabas.TestRunner;

/// <summary>Rejects a run before it has started anything.</summary>
internal sealed class UsageException(string message) : Exception(message);
