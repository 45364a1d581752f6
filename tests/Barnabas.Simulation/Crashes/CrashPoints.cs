using System.Text.RegularExpressions;
using Barnabas.Base.Seams;
using Barnabas.Shared;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Lists the fault points of production code and intercepts them per thread, because several simulations run concurrently.
/// </summary>
internal static partial class CrashPoints
{
    [ThreadStatic]
    private static Action<string>? _onPoint;

    static CrashPoints() => FaultPoint.SetHandler(name => _onPoint?.Invoke(name));

    /// <summary>The names of all fault points in <c>src</c>, in ordinal order.</summary>
    public static IReadOnlyList<string> All { get; } =
    [
        .. Directory
            .EnumerateFiles(Checkout.At("src"), "*.cs", SearchOption.AllDirectories)
            .Where(path => !path.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal))
            .SelectMany(path => Call().Matches(File.ReadAllText(path)).Select(match => match.Groups[1].Value))
            .Distinct()
            .Order(StringComparer.Ordinal),
    ];

    /// <summary>Runs an action and counts how often it passes each fault point.</summary>
    public static Dictionary<string, int> Count(Action action)
    {
        var passes = new Dictionary<string, int>(StringComparer.Ordinal);
        Watch(name => passes[name] = passes.GetValueOrDefault(name) + 1, action);
        return passes;
    }

    /// <summary>Runs an action and calls <paramref name="crash"/>, which throws, on the given pass through a fault point.</summary>
    public static void CrashAt(string point, int pass, Action crash, Action action)
    {
        var remaining = pass;
        Watch(
            name =>
            {
                if (name == point && --remaining == 0)
                {
                    crash();
                }
            },
            action
        );
    }

    private static void Watch(Action<string> onPoint, Action action)
    {
        Assert.True(FaultPoint.Enabled, "the runtime switch Barnabas.FaultPoints is off");
        _onPoint = onPoint;
        try
        {
            action();
        }
        finally
        {
            _onPoint = null;
        }
    }

    [GeneratedRegex("FaultPoint\\.Here\\(\"([^\"]+)\"\\)")]
    private static partial Regex Call();
}
