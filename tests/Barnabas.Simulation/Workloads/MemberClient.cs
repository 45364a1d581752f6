using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>A group member that finds its coordinator and then sends one request at a time. Owned by the world.</summary>
internal abstract class MemberClient(SimWorld world, string name, string group, Randomness workload) : SimClient(world, name, workload)
{
    private bool _knowsCoordinator;

    /// <inheritdoc/>
    public override bool IsDone => !Waits;

    /// <summary>Whether a request is in flight.</summary>
    protected bool Waits { get; private set; }

    /// <summary>The member's identity, for the trace.</summary>
    protected abstract string Identity { get; }

    /// <inheritdoc/>
    protected override void Act()
    {
        if (Waits || World.IsHealing)
        {
            return;
        }

        if (!_knowsCoordinator)
        {
            Ask<FindCoordinatorResponse>(
                new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = [group] }, 4,
                reply => _knowsCoordinator = Heed(reply.Coordinators[0].ErrorCode, "finding the coordinator"));
        }
        else
        {
            ActAsMember();
        }
    }

    /// <summary>Sends the next request. The coordinator is known and no request is in flight.</summary>
    protected abstract void ActAsMember();

    /// <inheritdoc/>
    protected override void OnDisconnected() => Waits = false;

    /// <summary>Sends a request to the coordinator.</summary>
    protected void Ask<TResponse>(IMessage request, short version, Action<TResponse> done, bool repeatable = false)
        where TResponse : IMessage<TResponse>
    {
        Waits = true;
        Call<TResponse>(request, version, reply =>
        {
            Waits = false;
            done(reply);
        }, repeatable);
    }

    /// <summary>Handles an error as a client library would. Returns true if there was no error.</summary>
    protected bool Heed(ErrorCode error, string what)
    {
        World.Trace.Say(World.Clock.MonotonicUs, $"{Name}: {error} for {what} {Identity}");
        switch (error)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress:
                _knowsCoordinator = false;
                break;
            case ErrorCode.RequestTimedOut:
                break;
            default:
                Invariant.ExpectedErrors.Require(HeedAsMember(error), $"{Name}: {error} for {what}");
                break;
        }

        return false;
    }

    /// <summary>Handles a membership error, usually by rejoining. Returns false for an unexpected error.</summary>
    protected abstract bool HeedAsMember(ErrorCode error);
}
