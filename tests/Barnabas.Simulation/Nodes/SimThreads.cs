using Barnabas.Base.Loops;
using Barnabas.Broker.Node;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Nodes;

/// <summary>Replaces the threads of a process with loop turns whose order the seed picks. Owned by the world.</summary>
/// <param name="loops">Runs the turns.</param>
/// <param name="clock">The clock of the loops.</param>
/// <param name="delayUsMax">The maximum delay of a turn that may block, in microseconds.</param>
internal sealed class SimThreads(SimLoops loops, SimClock clock, int delayUsMax) : INodeThreads
{
    /// <inheritdoc/>
    public IReadOnlyList<ILoopHost> Io { get; } = [loops.Host(0), loops.Host(0)];

    /// <inheritdoc/>
    public ILoopHost Control { get; } = loops.Host(0);

    /// <inheritdoc/>
    public ILoopHost Background { get; } = loops.Host(delayUsMax);

    /// <inheritdoc/>
    public ILoopHost Cleaning => Background;

    /// <inheritdoc/>
    public ILoopHost NewDiskHost() => loops.Host(delayUsMax);

    /// <inheritdoc/>
    public void Spread(int count, Action<int> work, Action done) => Steps.Together(
        Enumerable.Range(0, count).Select<int, Action<Action>>(i => ended =>
            new Loop("spread", Background, clock).Post(new ActionTask(() =>
            {
                work(i);
                ended();
            }))),
        done);
}
