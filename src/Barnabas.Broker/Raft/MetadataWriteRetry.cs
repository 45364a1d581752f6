using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Raft;

/// <summary>
/// Repeats a change of the metadata log that has lacked disk space or file descriptors. Meanwhile, the node accepts no decision and takes
/// no part in the quorum. Owned by the metadata loop.
/// </summary>
internal sealed class MetadataWriteRetry
{
    /// <summary>
    /// The wait after which a node of a cluster fails. Its broker would otherwise keep acting on outdated leaders and ACLs, and the
    /// controller would not replace it.
    /// </summary>
    internal const long MaxWaitMs = 10_000;

    private const long DelayMs = 500;

    private readonly QuorumContext _context;
    private readonly LoopTimer _timer;
    private Action? _write;
    private long? _firstFailureMs;
    private bool _isStopped;

    /// <param name="context">The node.</param>
    /// <param name="executor">Fails the node if a repeated write throws.</param>
    /// <param name="drain">Executes the effects that have waited.</param>
    public MetadataWriteRetry(QuorumContext context, MetadataExecutor executor, Action drain)
    {
        _context = context;
        _timer = new LoopTimer(context.Loop, () => executor.Post(() =>
            {
                Repeat();
                drain();
            }));
    }

    /// <summary>Whether a write awaits its next attempt.</summary>
    public bool IsWaiting => _write is not null;

    /// <summary>Whether a shortage may be waited out. Startup and shutdown must finish instead, and report the error.</summary>
    public bool MayWait =>
        _context.HasBeenReady && !_isStopped && (_context.IsOnlyVoter || !(_context.NowMs - _firstFailureMs >= MaxWaitMs));

    /// <summary>Runs a write that may be repeated, now and then until it succeeds. Throws its error if it must not wait.</summary>
    public void Run(Action write)
    {
        try
        {
            write();
        }
        catch (ResourceExhaustedException e) when (MayWait)
        {
            RunLater(write, e);
        }
    }

    /// <summary>Like <see cref="Run"/>, after a failure that the caller has caught.</summary>
    public void RunLater(Action write, ResourceExhaustedException cause)
    {
        Check.That(!IsWaiting);
        (_write, _context.Node.StateLog.Obstacle) = (write, cause);
        _timer.Set(DelayMs);
        if (_firstFailureMs is null)
        {
            _firstFailureMs = _context.NowMs;
            _context.Dependencies.Report($"cannot change the metadata log; this node retries: {cause.Message}");
        }
    }

    /// <summary>Makes a last attempt.</summary>
    /// <exception cref="IOException">The write has failed again.</exception>
    public void Stop()
    {
        _isStopped = true;
        _timer.Cancel();
        Repeat();
    }

    private void Repeat()
    {
        if (_write is not { } write || _context.HasFailed)
        {
            return;
        }

        (_write, _context.Node.StateLog.Obstacle) = (null, null);
        Run(write);
        if (!IsWaiting)
        {
            _firstFailureMs = null;
            _context.Dependencies.Report("the metadata log can be changed again");
        }
    }
}
