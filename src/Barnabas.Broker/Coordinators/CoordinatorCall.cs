using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Tracks a request that is split into operations on one or more coordinators. Owned by the request's loop until the first operation is
/// submitted; after that, any coordinator's loop may report to it.
/// </summary>
internal sealed class CoordinatorCall
{
    private readonly Request _request;
    private readonly Func<IMessage>? _join;
    private int _unsubmitted;
    private int _pending;
    private IMessage? _response;

    /// <summary>Creates a call.</summary>
    /// <param name="request">The request to complete after the last operation.</param>
    /// <param name="operations">The number of operations, at least one.</param>
    /// <param name="join">Combines the results into one response; null if the only result is the response.</param>
    public CoordinatorCall(Request request, int operations = 1, Func<IMessage>? join = null)
    {
        _request = request;
        _join = join;

        // The submission counts as one more pending part, so that the request cannot complete before it is marked as applied.
        _unsubmitted = operations;
        _pending = operations + 1;
    }

    /// <summary>Returns the client ID, host and permissions of the request's sender.</summary>
    public static GroupCaller CreateCaller(Request request) =>
        new(System.Text.Encoding.UTF8.GetString(request.ClientId), "/" + request.Connection.RemoteEndPoint.Address, request.ApiVersion)
        {
            CanDescribe = request.Permissions is { } permissions
                ? topic => permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, topic)
                : null,
        };

    /// <summary>Submits one operation for each group, and completes the request with their results, which keep the groups' order.</summary>
    public static void SubmitEach<TResult>(
        Request request,
        GroupCoordinators coordinators,
        List<string> groupIds,
        Func<string, Action<TResult>, GroupRequest<TResult>> create,
        Func<List<TResult>, IMessage> join
    )
        where TResult : class
    {
        if (groupIds.Count == 0)
        {
            request.Complete(join([]));
            return;
        }

        var results = new TResult[groupIds.Count];
        var call = new CoordinatorCall(request, groupIds.Count, () => join([.. results]));
        foreach (var (index, id) in groupIds.Index())
        {
            var operation = create(id, result =>
            {
                results[index] = result;
                call.OnCompleted();
            });
            coordinators.Submit(id, operation, call.OnSubmitted);
        }
    }

    /// <summary>Reports the response of the only operation. Any thread may call it.</summary>
    public void Respond(IMessage response)
    {
        _response = response;
        OnCompleted();
    }

    /// <summary>
    /// Reports that an operation has completed. The caller stores the result for the <c>join</c> function. Any thread may call it.
    /// </summary>
    public void OnCompleted()
    {
        if (Interlocked.Decrement(ref _pending) == 0)
        {
            _request.Complete(_join is null ? _response! : _join());
        }
    }

    /// <summary>
    /// Reports that an operation has been decided or rejected. After the last one, the connection's next request may start, even if
    /// responses are still pending. Any thread may call it.
    /// </summary>
    public void OnSubmitted()
    {
        if (Interlocked.Decrement(ref _unsubmitted) > 0)
        {
            return;
        }

        if (Volatile.Read(ref _pending) > 1)
        {
            _request.MarkApplied();
        }

        OnCompleted();
    }
}
