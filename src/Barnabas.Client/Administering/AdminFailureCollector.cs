using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>Collects the per-item failures of an admin operation. Owned by that operation.</summary>
internal sealed class AdminFailureCollector
{
    private readonly List<AdminFailure> _failures = [];

    /// <summary>Throws if a response has a top-level error.</summary>
    public static void ThrowIf(string item, ErrorCode error, string? message = null)
    {
        var failures = new AdminFailureCollector();
        failures.Check(item, error, message);
        failures.ThrowIfAny();
    }

    /// <summary>Records the error, if there is one. Returns true if there is none.</summary>
    public bool Check(string item, ErrorCode error, string? message = null)
    {
        if (error != ErrorCode.None)
        {
            var name = error.ProtocolName();
            _failures.Add(
                string.IsNullOrEmpty(message)
                    ? new AdminFailure(item, error, name)
                    : new AdminFailure(item, error, $"{message.TrimEnd('.')} ({name})") { BrokerMessage = message }
            );
        }

        return error == ErrorCode.None;
    }

    /// <summary>Records the failure of one of several requests.</summary>
    public void Add(string item, BarnabasException error)
    {
        if (error is AdminException multiple)
        {
            _failures.AddRange(multiple.Failures);
        }
        else
        {
            _failures.Add(new AdminFailure(item, error.Error, error.Message));
        }
    }

    /// <summary>Returns the exception for the failures, or null if there are none.</summary>
    public AdminException? ToException() => _failures.Count > 0 ? new AdminException(_failures) : null;

    public void ThrowIfAny()
    {
        if (ToException() is { } exception)
        {
            throw exception;
        }
    }
}
