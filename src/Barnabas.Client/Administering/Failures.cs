using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>Gathers what went wrong with the things that a call named. Owned by that call.</summary>
internal sealed class Failures
{
    private readonly List<AdminFailure> _failures = [];

    /// <summary>Throws for an answer that has one error for all of it.</summary>
    public static void ThrowIf(string item, ErrorCode error, string? message = null)
    {
        var failures = new Failures();
        failures.Look(item, error, message);
        failures.ThrowIfAny();
    }

    /// <summary>True when there is no error; else it is kept.</summary>
    public bool Look(string item, ErrorCode error, string? message = null)
    {
        if (error != ErrorCode.None)
        {
            var name = error.ProtocolName();
            _failures.Add(string.IsNullOrEmpty(message) ? new AdminFailure(item, error, name)
                : new AdminFailure(item, error, $"{message.TrimEnd('.')} ({name})") { BrokerMessage = message });
        }

        return error == ErrorCode.None;
    }

    /// <summary>Keeps why one of several requests had no good answer.</summary>
    public void Add(string item, BarnabasException error)
    {
        if (error is AdminException several)
        {
            _failures.AddRange(several.Failures);
        }
        else
        {
            _failures.Add(new AdminFailure(item, error.Error, error.Message));
        }
    }

    public void ThrowIfAny()
    {
        if (_failures.Count > 0)
        {
            throw new AdminException(_failures);
        }
    }
}
