using System.IO.Hashing;
using System.Text;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>
/// The order of execution. A schedule follows its target, and a user follows its limits. Deletions come late, so that a failure prevents
/// them. The changes that can end the caller's own access come last.
/// </summary>
internal enum Phase
{
    Topics,
    Partitions,
    Schedules,
    Quotas,
    Acls,
    Users,
    ScheduleDeletions,
    Deletions,
    AclDeletions,
    OwnPassword,
}

/// <summary>A row of a plan.</summary>
internal sealed record Change(string Action, string Kind, string Name, string? Setting = null, string? From = null, string? To = null)
{
    public const string Create = "create",
        Update = "update",
        Delete = "delete";

    /// <summary>Returns the row for a setting of an existing resource. A null value removes the setting.</summary>
    public static Change ForSetting(string kind, string name, string setting, string? from, string? to) =>
        new(to is null ? "unset" : Update, kind, name, setting, from, to);
}

/// <summary>Rows of a plan, and the requests that perform them. The steps of one phase are independent of each other.</summary>
internal sealed record Step(Phase Phase, int Line, IReadOnlyList<Change> Changes, Func<Task> ExecuteAsync)
{
    /// <summary>Lets the cluster validate the requests, where the protocol allows that.</summary>
    public Func<Task>? ValidateAsync { get; init; }

    /// <summary>Returns whether an error only means that another client has made the same change.</summary>
    public Func<ErrorCode, Task<bool>>? IsDoneAsync { get; init; }

    /// <summary>The lines of the keys that an error of the cluster may name.</summary>
    public IReadOnlyDictionary<string, int> KeyLines { get; init; } = new Dictionary<string, int>();
}

/// <summary>The steps that make a cluster match a file. Owned by one command.</summary>
/// <param name="path">The file, for messages.</param>
/// <param name="pruned">The values of <c>--prune</c>.</param>
internal sealed class Plan(string path, IReadOnlyCollection<string> pruned)
{
    /// <summary>The value of <c>--prune</c> for the overrides of declared topics.</summary>
    public const string Configs = "configs";

    private const int ConcurrentSteps = 16;

    private readonly List<Step> _steps = [];

    public Problems Problems { get; } = new(path);

    /// <summary>Whether counts that a plan cannot change are warnings instead of problems.</summary>
    public bool AllowsDrift { get; init; }

    /// <summary>Whether a step succeeds if another client has made its change first.</summary>
    public bool AllowsConcurrentRuns { get; init; }

    public IEnumerable<Change> Changes => _steps.OrderBy(step => step.Phase).SelectMany(step => step.Changes);

    public bool Prunes(string section) => pruned.Contains(section);

    public void Add(Step step) => _steps.AddRange(step.Changes.Count > 0 ? [step] : []);

    public void Warn(int line, string message) => ErrorOutput.Report(Problems.Locate(line, message));

    /// <summary>Rejects pruning by an empty list, which usually comes from a failed template or a truncated file.</summary>
    public void CheckPruning(string section, int declared, int deleted)
    {
        if (declared == 0 && deleted > 0)
        {
            Problems.Add(Problems.NoLine, $"the file declares no {section}, so --prune {section} would delete all of them; check the file");
        }
    }

    /// <summary>Returns a checksum of the cluster ID and the rows.</summary>
    public string GetId(string? clusterId) =>
        Convert.ToHexStringLower(XxHash64.Hash(Encoding.UTF8.GetBytes($"{clusterId}\n{string.Join('\n', Changes)}")));

    /// <summary>Lets the cluster validate every step.</summary>
    /// <exception cref="ArgumentException">The plan has problems.</exception>
    public async Task ValidateAsync()
    {
        Problems.ThrowIfAny();
        foreach (var steps in _steps.Where(step => step.ValidateAsync is not null).Chunk(ConcurrentSteps))
        {
            var failures = await RunAsync(steps, step => step.ValidateAsync!()).ConfigureAwait(false);
            failures.ForEach(failure => Problems.Add(failure.Line, failure.Message));
        }

        Problems.ThrowIfAny();
    }

    /// <summary>Executes the steps, and starts no further step after a failure.</summary>
    /// <exception cref="IOException">A step failed.</exception>
    public async Task ExecuteAsync(CancellationToken cancellationToken)
    {
        const string advice = "The plan may be partly applied; run the command again to see the remaining changes";
        using var interruption = cancellationToken.Register(() => ErrorOutput.Report($"interrupted. {advice}"));
        foreach (
            var steps in _steps.GroupBy(step => step.Phase).OrderBy(phase => phase.Key).SelectMany(phase => phase.Chunk(ConcurrentSteps))
        )
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (await RunAsync(steps, step => step.ExecuteAsync()).ConfigureAwait(false) is [var failure, ..])
            {
                throw new IOException($"{Problems.Locate(failure.Line, failure.Message).TrimEnd('.')}. {advice}");
            }
        }
    }

    private async Task RunStepAsync(Step step, Func<Step, Task> run)
    {
        try
        {
            await run(step).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (AllowsConcurrentRuns && step.IsDoneAsync is { } isDone)
        {
            if (!await isDone(exception.Error).ConfigureAwait(false))
            {
                throw;
            }
        }
    }

    private async Task<List<DeclarationException>> RunAsync(Step[] steps, Func<Step, Task> run)
    {
        List<DeclarationException> failures = [];
        foreach (var (step, running) in steps.Zip(Array.ConvertAll(steps, step => RunStepAsync(step, run))))
        {
            try
            {
                await running.ConfigureAwait(false);
            }
            catch (BarnabasException exception)
            {
                var key = step
                    .KeyLines.Keys.Where(name => exception.Message.Contains(name, StringComparison.Ordinal))
                    .MaxBy(name => name.Length);
                var first = step.Changes[0];
                failures.Add(
                    new(key is null ? step.Line : step.KeyLines[key], $"cannot {first.Action} the {first.Kind}: {exception.Message}")
                );
            }
        }

        return failures;
    }
}
