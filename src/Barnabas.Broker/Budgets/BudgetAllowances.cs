using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Broker.Budgets;

/// <summary>
/// Restores and stores the state that budgets have inherited, and reviews their allowances. Owned by its loop; any thread may call the
/// public methods.
/// </summary>
internal sealed class BudgetAllowances
{
    private const long ReviewIntervalMs = 10_000;

    private readonly Loop _loop;
    private readonly InheritedStateFile _file;
    private readonly StateBudget[] _budgets;
    private readonly Action<StateBudget> _warn;
    private readonly LoopTimer _timer;
    private readonly HashSet<ClientStateKind> _warned = [];
    private int _isStoreRequested;
    private bool _isOpen;

    /// <summary>Creates the allowances without reading the file.</summary>
    /// <param name="loop">The owning loop, which may block.</param>
    /// <param name="file">The stored sizes.</param>
    /// <param name="budgets">The budgets that may get an allowance.</param>
    /// <param name="warn">Called once for each budget that needs its allowance.</param>
    public BudgetAllowances(Loop loop, InheritedStateFile file, StateBudget[] budgets, Action<StateBudget> warn)
    {
        (_loop, _file, _budgets, _warn) = (loop, file, budgets, warn);
        _timer = new LoopTimer(loop, Review);
    }

    /// <summary>Reads the file. No log may be opened before <paramref name="done"/> runs.</summary>
    public void Open(Action done) =>
        _loop.Post(
            new ActionTask(() =>
            {
                if (_budgets.Length > 0)
                {
                    var stored = _file.Load();
                    Array.ForEach(_budgets, budget => budget.Restore(stored.GetValueOrDefault(budget.Kind, InheritedState.Unknown)));
                    _isOpen = true;
                    _timer.Set(ReviewIntervalMs);
                }

                done();
            })
        );

    /// <summary>Writes the file soon.</summary>
    public void RequestStore()
    {
        if (Interlocked.Exchange(ref _isStoreRequested, 1) == 0)
        {
            _loop.Post(new ActionTask(Store));
        }
    }

    /// <summary>Runs <paramref name="done"/> after the last write, so that the directories can be unlocked.</summary>
    public void Close(Action done) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _isOpen = false;
                _timer.Cancel();
                done();
            })
        );

    private void Store()
    {
        Volatile.Write(ref _isStoreRequested, 0);
        if (_isOpen)
        {
            _file.Store(_budgets.Select(budget => (budget.Kind, budget.Inherited)));
        }
    }

    private void Review()
    {
        foreach (var budget in _budgets)
        {
            budget.ReviewAllowance(_loop.NowUs);
            if (budget.NeedsAllowance && _warned.Add(budget.Kind))
            {
                _warn(budget);
            }
        }

        Store();
        _timer.Set(ReviewIntervalMs);
    }
}
