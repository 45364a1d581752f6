namespace Barnabas.Base.Failures;

/// <summary>Thrown when state that the whole node depends on may be inconsistent. No caller contains it, so it ends the process.</summary>
/// <param name="message">What has failed.</param>
/// <param name="cause">The original exception, if any.</param>
public class FatalException(string message, Exception? cause = null) : Exception(message, cause);
