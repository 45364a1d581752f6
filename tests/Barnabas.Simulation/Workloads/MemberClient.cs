using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>A group member that finds its coordinator and then sends one request at a time. Owned by the simulator's thread.</summary>
internal abstract class MemberClient(SimWorld world, string name, string group, Randomness workload) : SimClient(world, name, workload)
{
    private bool _hasCoordinator;

    /// <inheritdoc/>
    public override bool IsDone => !IsWaiting;

    /// <summary>Whether a request is in flight.</summary>
    protected bool IsWaiting { get; private set; }

    /// <summary>The member's identity, for the trace.</summary>
    protected abstract string Identity { get; }

    /// <inheritdoc/>
    protected override void Act()
    {
        if (IsWaiting || World.IsHealing)
        {
            return;
        }

        if (!_hasCoordinator)
        {
            SendRequest<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = [group] }, 4, reply =>
                _hasCoordinator = HandleError(reply.Coordinators[0].ErrorCode, "finding the coordinator")
            );
        }
        else
        {
            ActAsMember();
        }
    }

    /// <summary>Sends the next request. The coordinator is known and no request is in flight.</summary>
    protected abstract void ActAsMember();

    /// <inheritdoc/>
    protected override void OnDisconnected() => IsWaiting = false;

    /// <summary>Sends a request to the coordinator.</summary>
    protected void SendRequest<TResponse>(IMessage request, short version, Action<TResponse> done, bool repeatable = false)
        where TResponse : IMessage<TResponse>
    {
        IsWaiting = true;
        Call<TResponse>(
            request,
            version,
            reply =>
            {
                IsWaiting = false;
                done(reply);
            },
            repeatable
        );
    }

    /// <summary>Handles an error as a client library would. Returns true if there was no error.</summary>
    protected bool HandleError(ErrorCode error, string description)
    {
        World.Trace.Log(World.Clock.MonotonicUs, $"{Name}: {error} for {description} {Identity}");
        switch (error)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress:
                _hasCoordinator = false;
                break;
            case ErrorCode.RequestTimedOut:
                break;
            default:
                Invariant.ExpectedErrors.Require(HandleMemberError(error), $"{Name}: {error} for {description}");
                break;
        }

        return false;
    }

    /// <summary>Handles a membership error, usually by rejoining. Returns false for an unexpected error.</summary>
    protected abstract bool HandleMemberError(ErrorCode error);
}
