using Barnabas.Base.Loops;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Nodes;

/// <summary>Replaces the threads of a process with loop turns whose order the seed picks. Owned by the simulator's thread.</summary>
/// <param name="loops">Runs the turns.</param>
/// <param name="clock">The clock of the loops.</param>
/// <param name="maxDelayUs">The maximum delay of a turn that may block, in microseconds.</param>
internal sealed class SimThreads(SimLoops loops, SimClock clock, int maxDelayUs) : INodeThreads
{
    /// <inheritdoc/>
    public IReadOnlyList<ILoopHost> Io { get; } = [loops.CreateHost(0, ThreadKind.Io), loops.CreateHost(0, ThreadKind.Io)];

    /// <inheritdoc/>
    public ILoopHost Control { get; } = loops.CreateHost(0, ThreadKind.Control);

    /// <inheritdoc/>
    public ILoopHost Watchdog { get; } = loops.CreateHost(0, ThreadKind.Watchdog);

    /// <inheritdoc/>
    public ILoopHost Background { get; } = loops.CreateHost(maxDelayUs);

    /// <inheritdoc/>
    public ILoopHost Reading => Background;

    /// <inheritdoc/>
    public ILoopHost Cleaning => Background;

    /// <summary>Stalls calls to the store for much longer than those to a disk.</summary>
    public ILoopHost Remote { get; } = loops.CreateHost(10 * maxDelayUs);

    /// <inheritdoc/>
    public ILoopHost NewDiskHost() => loops.CreateHost(maxDelayUs, ThreadKind.Disk);

    /// <inheritdoc/>
    public void RunInParallel(int count, Action<int> work, Action done) =>
        AsyncSteps.RunConcurrently(
            Enumerable
                .Range(0, count)
                .Select<int, Action<Action>>(i =>
                    ended =>
                        new Loop("spread", Background, clock).Post(
                            new ActionTask(() =>
                            {
                                work(i);
                                ended();
                            })
                        )
                ),
            done
        );
}
