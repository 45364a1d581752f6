using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>An operation that a group coordinator starts itself.</summary>
internal abstract class InternalGroupOperation : InternalCoordinatorOperation<GroupCoordinator, GroupRecord, GroupConfig>;

/// <summary>A client request to a group coordinator.</summary>
/// <inheritdoc cref="CoordinatorRequest{TStateMachine,TRecord,TConfig,TResponse}"/>
public abstract class GroupRequest<TResponse>(Action<TResponse> reply)
    : CoordinatorRequest<GroupCoordinator, GroupRecord, GroupConfig, TResponse>(reply)
    where TResponse : class;
