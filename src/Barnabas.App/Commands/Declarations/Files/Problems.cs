using System.Collections.Concurrent;
using Barnabas.App.Output;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>Collects the reasons why a file cannot be applied, so that one run reports them together. Thread-safe.</summary>
internal sealed class Problems(string path)
{
    /// <summary>The line of a problem with a resource that is not in the file.</summary>
    public const int NoLine = 0;

    private const int MaxShown = 20;

    private readonly ConcurrentQueue<(int Line, string Message)> _problems = [];

    public void Add(int line, string message) => _problems.Enqueue((line, message));

    /// <summary>Runs an action, and records its <see cref="DeclarationException"/>.</summary>
    public void Collect(Action action)
    {
        try
        {
            action();
        }
        catch (DeclarationException exception)
        {
            Add(exception.Line, exception.Message);
        }
    }

    /// <summary>Prefixes a message with the file and the line.</summary>
    public string Locate(int line, string message) =>
        line == NoLine ? message : $"{(path == "-" ? "standard input" : path)}, line {line}: {message}";

    /// <inheritdoc cref="PlanOutput.Reject"/>
    public void ThrowIfAny()
    {
        var all = _problems.Distinct().OrderBy(problem => problem.Line).Select(problem => Locate(problem.Line, problem.Message)).ToList();
        PlanOutput.Reject([.. all.Take(MaxShown), all.Count > MaxShown ? $"and {all.Count - MaxShown} more" : null]);
    }
}
