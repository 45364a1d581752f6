namespace Barnabas.Base.Seams;

/// <summary>
/// Named points at which a test or the simulator can inject a crash or an error. Disabled in production, where the static switch lets the
/// JIT remove the call.
/// </summary>
public static class FaultPoint
{
    /// <summary>Whether the process was started with the runtime switch <c>Barnabas.FaultPoints</c>.</summary>
    public static readonly bool Enabled = AppContext.TryGetSwitch("Barnabas.FaultPoints", out var on) && on;

    private static Action<string>? _handler;

    /// <summary>Sets the handler that is called at each point. It may throw.</summary>
    public static void SetHandler(Action<string>? handler) => Volatile.Write(ref _handler, handler);

    /// <summary>Marks a point named <paramref name="name"/>, such as <c>roll.before-create</c>.</summary>
    public static void Here(string name)
    {
        if (Enabled)
        {
            Volatile.Read(ref _handler)?.Invoke(name);
        }
    }
}
